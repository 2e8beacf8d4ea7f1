package workload

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func init() { register(scheduleLoad{}) }

// scheduleLoad: organisers invite two guests and a room, and keep moving their meetings.
// The key "u1/m3-7" is a meeting of u1, and "z0/inbox" the scheduling inbox of z0.
type scheduleLoad struct{}

const (
	meetingOps = 6 // then a worker goes on to its next meeting
	// All changes within this time ask for the room at the same hour.
	slotPeriod = 100 * time.Millisecond
)

var attendees = append([]string{check.Room}, check.Guests...)

func (scheduleLoad) Name() string            { return "schedule" }
func (scheduleLoad) MinOKPerSecond() float64 { return 5 }

func (scheduleLoad) Checkers() []check.Checker {
	return []check.Checker{check.Func(check.Schedule)}
}

func (scheduleLoad) settings() string {
	return `default_domain = "example.org";
dav = { scheduling = true; invitations_per_day = 100000000; };
`
}

func (scheduleLoad) crashPoints() []string {
	return append([]string{"schedule_uploaded", "schedule_queued", "schedule_delivered"},
		crashPoints...)
}

func (scheduleLoad) Setup(ctx context.Context, e *Env) error {
	for _, name := range attendees {
		if err := e.Cluster.AddUser(ctx, name); err != nil {
			return err
		}
	}
	_, err := e.Cluster.Nodes[0].Ctl(ctx, "", "calendar", "type", check.Room, "room")
	if err != nil {
		return err
	}
	return addUsers(ctx, e, UsersMax)
}

func (scheduleLoad) Final(key string) gen.Op {
	if strings.HasSuffix(key, "/inbox") {
		return gen.Op{F: check.FInbox, K: key}
	}
	return gen.Op{F: check.FMeeting, K: key}
}

type scheduleGen struct {
	draws []*gen.Stream
	count []int
	moved []string // the meeting that a worker has just changed, or ""
}

func (scheduleLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &scheduleGen{count: make([]int, workers), moved: make([]string, workers)}
	for i := 0; i < workers; i++ {
		g.draws = append(g.draws, s.Stream(fmt.Sprintf("schedule client %d", i)))
	}
	return g
}

func (g *scheduleGen) Next(worker int) gen.Op {
	if key := g.moved[worker]; key != "" {
		g.moved[worker] = ""
		return gen.Op{F: check.FBooking, K: key}
	}
	count := g.count[worker]
	g.count[worker]++
	key := fmt.Sprintf("u%d/m%d-%d", worker%UsersMax, worker, count/meetingOps)
	guest := check.Guests[g.draws[worker].Pick(1, 1)]
	switch kind := g.draws[worker].Pick(50, 30, 20); {
	case kind == 0 || count%meetingOps == 0:
		g.moved[worker] = key
		return gen.Op{F: check.FInvite, K: key, V: fmt.Sprintf("w%d.%d", worker, count)}
	case kind == 1:
		return gen.Op{F: check.FAnswer, K: key, V: guest}
	}
	return gen.Op{F: check.FInbox, K: guest + "/inbox"}
}

type scheduleClient struct {
	davClient
	deadline time.Time // of the final reads
}

func (scheduleLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	return &scheduleClient{davClient{session: newSession(e, draws, node)},
		time.Now().Add(finalTimeout)}
}

func (c *scheduleClient) Invoke(ctx context.Context, op gen.Op) Result {
	user, name := split(op.K)
	switch op.F {
	case check.FInvite:
		return c.change(user, name, func(text string) string {
			title := strings.TrimSpace(icalValue(text, "SUMMARY") + " " + op.V.(string))
			return meetingText(user, name, title)
		})
	case check.FAnswer:
		return c.change(op.V.(string), name, func(text string) string {
			return answerOf(op.V.(string)).ReplaceAllString(text, "PARTSTAT=ACCEPTED$2")
		})
	case check.FInbox:
		return c.inbox(user)
	case check.FBooking:
		return c.booking(name)
	}
	return c.converge(ctx, user, name)
}

func unfolded(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r", ""), "\n ", "")
}

func icalValue(text, name string) string {
	_, rest, _ := strings.Cut(unfolded(text), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func answerOf(user string) *regexp.Regexp {
	return regexp.MustCompile(`PARTSTAT=([A-Z-]+)(.*:mailto:` + user + `@)`)
}

func copyOf(text string) check.Copy {
	out := check.Copy{Title: icalValue(text, "SUMMARY"), Start: icalValue(text, "DTSTART")}
	for _, user := range attendees {
		if match := answerOf(user).FindStringSubmatch(text); match != nil {
			out.Answers += user + "=" + match[1] + " "
		}
	}
	return out
}

func meetingText(user, name, title string) string {
	slot := time.Now().UnixNano() / int64(slotPeriod) % 1000000
	start := time.Date(2100, 1, 1, int(slot), 0, 0, 0, time.UTC)
	text := "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:jepsen\nBEGIN:VEVENT\nUID:" + name +
		"\nDTSTAMP:20260101T000000Z\nDTSTART:" + start.Format("20060102T150405Z") +
		"\nDURATION:PT1H\nSUMMARY:" + title + "\nORGANIZER:mailto:" + user + "@example.org\n"
	for _, attendee := range attendees {
		text += "ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:" + attendee + "@example.org\n"
	}
	return text + "END:VEVENT\nEND:VCALENDAR\n"
}

func meetingPath(user, name string) string {
	return "/dav/calendars/user/" + user + "/Default/" + name + ".ics"
}

// fetch gives an empty body for what does not exist.
func (c *scheduleClient) fetch(user, method, path, body string) (*client.Response, error) {
	if err := c.connect(user); err != nil {
		return nil, err
	}
	timeout := client.ReadTimeout
	if c.patient {
		timeout = finalTimeout
	}
	response, err := c.http.Do(timeout, method, path, http.Header{}, body)
	switch {
	case err != nil:
		return nil, err
	case response.Status == http.StatusNotFound:
		response.Body = ""
	case response.Status >= http.StatusMultipleChoices:
		return nil, fmt.Errorf("status %d", response.Status)
	}
	return response, nil
}

// change edits a user's copy, on the condition that only answers have changed meanwhile.
func (c *scheduleClient) change(user, name string, edit func(string) string) Result {
	old, err := c.fetch(user, http.MethodGet, meetingPath(user, name), "")
	if err != nil {
		return c.notDone(err)
	}
	text := strings.ReplaceAll(edit(unfolded(old.Body)), "\n", "\r\n")
	if text == "" {
		return c.notDone(errors.New("nothing to answer"))
	}
	header := http.Header{"If-Schedule-Tag-Match": {old.ScheduleTag}}
	if old.Body == "" {
		header = http.Header{"If-None-Match": {"*"}}
	}
	header.Set("Content-Type", "text/calendar")
	response, err := c.http.Do(client.WriteTimeout, http.MethodPut, meetingPath(user, name),
		header, text)
	if err != nil {
		kind, why := client.Outcome(nil, err)
		return c.done(kind, nil, why)
	}
	if response.Status >= http.StatusMultipleChoices {
		return c.notDone(fmt.Errorf("status %d", response.Status))
	}
	return c.done(history.OK, nil, "")
}

func (c *scheduleClient) booking(name string) Result {
	response, err := c.fetch(check.Room, http.MethodGet, meetingPath(check.Room, name), "")
	if err != nil {
		return c.notDone(err)
	}
	return c.done(history.OK, copyOf(unfolded(response.Body)), "")
}

const inboxReport = `<sync-collection xmlns="DAV:"><sync-token/><sync-level>1</sync-level>
<prop><calendar-data xmlns="urn:ietf:params:xml:ns:caldav"/></prop></sync-collection>`

// inbox deletes what it has read, because a full inbox drops messages.
func (c *scheduleClient) inbox(user string) Result {
	var listing struct {
		Responses []struct {
			Href string `xml:"href"`
			Data string `xml:"propstat>prop>calendar-data"`
		} `xml:"response"`
	}
	response, err := c.fetch(user, "REPORT", "/dav/calendars/user/"+user+"/~inbox/", inboxReport)
	if err == nil {
		err = xml.Unmarshal([]byte(response.Body), &listing)
	}
	if err != nil {
		return c.notDone(err)
	}
	notices := []check.Notice{}
	for _, item := range listing.Responses {
		if item.Data == "" {
			continue
		}
		notices = append(notices, check.Notice{Name: item.Href,
			Meeting: icalValue(item.Data, "UID"), Title: icalValue(item.Data, "SUMMARY")})
		if err == nil && !c.patient {
			_, err = c.fetch(user, http.MethodDelete, item.Href, "")
		}
	}
	return c.done(history.OK, notices, "")
}

// converge reads the copies until they agree, or the time for all final reads is up.
func (c *scheduleClient) converge(ctx context.Context, organiser, name string) Result {
	for ; ; time.Sleep(slotPeriod) {
		var copies check.Copies
		for _, user := range append([]string{organiser}, attendees...) {
			response, err := c.fetch(user, http.MethodGet, meetingPath(user, name), "")
			if err != nil {
				return c.notDone(err)
			}
			copies = append(copies, copyOf(unfolded(response.Body)))
		}
		if copies.Converged() || time.Now().After(c.deadline) || ctx.Err() != nil {
			return c.done(history.OK, copies, "")
		}
	}
}
