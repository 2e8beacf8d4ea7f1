package client

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// HTTP is one persistent connection. Unlike net/http's client it never repeats a request.
type HTTP struct {
	link
	user, password string
}

// Response is a complete response.
type Response struct {
	Status int
	ETag   string
	Body   string

	ScheduleTag string
}

// NewHTTP takes over the connection.
func NewHTTP(conn net.Conn, user, password string) *HTTP {
	return &HTTP{link{conn: conn, in: bufio.NewReader(conn)}, user, password}
}

// Do sends one request. An error is a *Lost.
func (h *HTTP) Do(timeout time.Duration, method, path string, header http.Header,
	body string) (*Response, error) {
	request, err := http.NewRequest(method, "http://jepsen"+path, strings.NewReader(body))
	if err != nil {
		return nil, &Lost{Err: err}
	}
	request.Header = header
	request.SetBasicAuth(h.user, h.password)
	var text strings.Builder
	if err := request.Write(&text); err != nil {
		return nil, &Lost{Err: err}
	}
	if err := h.conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, h.lost(false, err)
	}
	if err := h.send(text.String()); err != nil {
		return nil, h.lost(false, err)
	}
	response, err := http.ReadResponse(h.in, request)
	if err != nil {
		return nil, h.lost(true, err)
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, h.lost(true, fmt.Errorf("after status %d: %w", response.StatusCode, err))
	}
	if response.Close {
		h.Close()
	}
	return &Response{response.StatusCode, response.Header.Get("ETag"), string(content),
		response.Header.Get("Schedule-Tag")}, nil
}
