package frameworktest

import (
	"net/http"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	"github.com/labstack/echo/v5"

	"github.com/idembolt/idem/internal/testkit/doubleclick"
)

func TestDoubleClickBehindProtect(t *testing.T) {
	for name, router := range map[string]doubleclick.Router{"gin": ginOrders, "echo": echoOrders, "chi": chiOrders} {
		t.Run(name, func(t *testing.T) { doubleclick.Run(t, router) })
	}
}

func ginOrders(protect func(http.Handler) http.Handler, order http.Handler) http.Handler {
	gin.SetMode(gin.TestMode)
	router := gin.New()
	router.Use(func(c *gin.Context) {
		protect(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			c.Request = r
			c.Next()
		})).ServeHTTP(c.Writer, c.Request)
		c.Abort() // a rejected request must not reach the handlers
	})
	router.POST("/orders", gin.WrapH(order))
	return router
}

func echoOrders(protect func(http.Handler) http.Handler, order http.Handler) http.Handler {
	router := echo.New()
	router.POST("/orders", echo.WrapHandler(order), echo.WrapMiddleware(protect))
	return router
}

func chiOrders(protect func(http.Handler) http.Handler, order http.Handler) http.Handler {
	router := chi.NewRouter()
	router.With(protect).Method(http.MethodPost, "/orders", order)
	return router
}
