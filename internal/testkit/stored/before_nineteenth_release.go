//go:build release_eda1c37 || release_ad5e184 || release_92833ef || release_2157fa0 || release_451926f || release_3b4a653 || release_4c9a41a || release_47a5a46 || release_4e3fd3a || release_ecaa7e8 || release_e9dc510 || release_24418c9 || release_8a943eb || release_1ca2ff5 || release_1f96ab4 || release_888c50d || release_72611ea || release_ce47b66

package stored

func sinceNineteenthRelease() Cases { return nil }
