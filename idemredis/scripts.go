package idemredis

import (
	"crypto/sha1"
	"encoding/hex"
)

// script is a program that the server runs as one step that nobody else's command can come between.
type script struct{ text, sha string }

func newScript(text string) script {
	sum := sha1.Sum([]byte(text)) // the name that EVALSHA knows it by
	return script{text, hex.EncodeToString(sum[:])}
}

// What changeScript answers for a change that was not made, where it has no record to show. A version is far above.
const statusLate = 1

// changeScript makes changes of records in one partition, each by itself.
//
//	KEYS  1 state   2 channel   3… a record for each change, then the lists of names that it may touch
//	ARGV  1 epoch   2 PUBLISH or SPUBLISH   3 declared lists that it may prune   4 what lists of names begin with   5 version   6 first deadline
//	      then for each change:
//	      1 text form of the key   2 deadline in microseconds   3 version that the record must have, '' if there must be none
//	      4 until when it lives, in milliseconds, '' to remove it   5 list that has its name until then   6 what to store
//
// It answers with the server's time in microseconds, and unless the partition has another epoch, or none, with its state and for each change with
// the new version, statusLate, an error, or the record that is there instead, nil if there is none.
//
// No key has the name of the channel, so a Cluster rejects the whole script with TRYAGAIN while the slot migrates: see writeInSteps.
// A list that the sender did not know of is pruned later; a name without a record is harmless.
//
// What has expired is absent for the script, because it is for the server. A server that was stopped finds commands whose senders have long
// given up: without the deadline it would claim keys for them.
//
// The state of a partition is its epoch, the highest version that it has given, and its lists of names. A version is above that, above
// the record's own, and at least the server's time: the first keeps it rising when the clock is set back, the last when a
// replica is promoted that has not heard of the latest writes. The one in ARGV is already in what is to be stored, and mostly right: Lua reads
// every byte of a string that it makes. All changes of a script have the same version, since none of them can know that of another. Versions are
// whole numbers below 2^53 until the year 2255, which Lua keeps exactly.
//
// The changes stand even if the user may not publish them, so that is no error: see channelWarning.
//
// A primary that rejects writes still shows the record that is in the way of a claim. A replica does not, because its copy may be stale.
//
// A server without memory refuses what takes some, until a script has written: new records come first, so that they are
// refused, and an attempt that was let in may always record its end. The script has no functions, which Lua would make anew
// for every call.
var changeScript = newScript(`
local clock = redis.call('TIME')
local now = clock[1] * 1000000 + clock[2]
local answers = {now}
local state = redis.call('GET', KEYS[1])
if not state or string.sub(state, 1, 16) ~= ARGV[1] then return answers end
answers[2] = state
local highest, digits = string.sub(state, 17, 36), ARGV[5]
local version, corrected = tonumber(digits), false
if digits <= highest or version < now then
  version, corrected = math.max(now, (tonumber(highest) or 0) + 1), true
  digits = string.format('%020.0f', version)
end
local late = now > tonumber(ARGV[6])
local changed, names = {}, {}
for i = 3, #ARGV / 6 + 1 do
  local key, at = KEYS[i], 6 * i - 12
  local text, held, expires, list, value = ARGV[at + 1], ARGV[at + 3], ARGV[at + 4], ARGV[at + 5], ARGV[at + 6]
  local listed = list
  if corrected then value = digits .. string.sub(value, 21) end
  if late and now > tonumber(ARGV[at + 2]) then
    answers[i] = 1
  elseif held == '' then
    local found = redis.pcall('SET', key, value, 'NX', 'GET', 'PXAT', expires)
    if type(found) == 'table' then
      if string.sub(found.err, 1, 8) == 'READONLY' then return found end
      found = redis.pcall('GET', key) or found
    end
    answers[i] = found or version
    if not found then listed = '' end
  else
    local head = redis.pcall('GETRANGE', key, 0, 32)
    if type(head) == 'table' then
      answers[i] = head
    elseif string.sub(head, 1, 20) ~= held then
      answers[i] = redis.call('GET', key)
    else
      if held >= digits then
        version, corrected = tonumber(held) + 1, true
        digits = string.format('%020.0f', version)
        value = digits .. string.sub(value, 21)
      end
      answers[i], listed = version, string.sub(head, 21)
      if expires == '' then
        redis.call('DEL', key)
        if string.find(ARGV[3], listed, 1, true) then redis.call('ZREM', ARGV[4] .. listed, text) end
        listed = list
      elseif redis.pcall('SET', key, value, 'PXAT', expires).err then
        redis.call('PERSIST', key)
        redis.call('SET', key, value, 'PXAT', expires)
      end
    end
  end
  if answers[i] == version then changed[#changed + 1] = text end
  if listed ~= list then
    local members = names[list]
    if not members then
      members = {}
      names[list] = members
    end
    members[#members + 1] = 0
    members[#members + 1] = text
  end
end
if #changed == 0 then return answers end
local lists = string.sub(state, 37)
for list, members in pairs(names) do
  redis.call('ZADD', ARGV[4] .. list, unpack(members))
  if not string.find(lists, list, 1, true) then
    local left = list
    for other in string.gmatch(lists, '%d+') do
      if tonumber(other) * 1000 > now or not string.find(ARGV[3], other, 1, true) then
        left = left .. ' ' .. other
      else
        redis.call('UNLINK', ARGV[4] .. other)
      end
    end
    lists = left
  end
end
answers[2] = ARGV[1] .. digits .. lists
redis.call('SET', KEYS[1], answers[2])
redis.pcall(ARGV[2], KEYS[2], table.concat(changed, '\n'))
return answers
`)
