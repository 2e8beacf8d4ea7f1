package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/client"
	"murder/jepsen/internal/cluster"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
)

func init() {
	register(jmapLoad{name: "jmap"})
	register(jmapLoad{name: "jmap-shared", readers: []string{"r0", "r1", "r2"}})
}

// jmapLoad: three emails are a register that clients on all nodes change with ifInState. A
// version is a keyword of all three, and decides which of three mailboxes each is in. IMAP and
// LMTP add other mail to the first of those. The key "u1/k7" has the mailboxes k7, k7x and k7xx.
type jmapLoad struct {
	name    string
	readers []string // if any, they use the owner's account, through a common index
}

const (
	jmapEmails   = 3
	jmapMail     = "urn:ietf:params:jmap:mail"
	jmapMailSize = 300 // bytes
)

func (l jmapLoad) Name() string            { return l.name }
func (jmapLoad) MinOKPerSecond() float64   { return 5 }
func (jmapLoad) Checkers() []check.Checker { return []check.Checker{check.Func(check.JMAP)} }
func (jmapLoad) Final(key string) gen.Op   { return gen.Op{F: check.FJMAPGet, K: key} }

func (l jmapLoad) Setup(ctx context.Context, e *Env) error {
	for _, reader := range l.readers {
		if err := e.Cluster.AddUser(ctx, reader); err != nil {
			return err
		}
	}
	return addUsers(ctx, e, UsersMax)
}

type jmapGen struct {
	keys    *gen.Keys
	draws   []*gen.Stream
	count   []int
	hasRead []bool
}

func (jmapLoad) Generator(s *gen.Seed, workers int) gen.Gen {
	g := &jmapGen{keys: gen.NewKeys(workers, gen.KeyWorkers), count: make([]int, workers),
		hasRead: make([]bool, workers)}
	for i := 0; i < workers; i++ {
		g.draws = append(g.draws, s.Stream(fmt.Sprintf("jmap client %d", i)))
	}
	return g
}

// Next mostly writes right after a read, when the condition may still hold.
func (g *jmapGen) Next(worker int) gen.Op {
	kinds := []string{check.FJMAPGet, check.FJMAPSet, check.FJMAPAppend, check.FJMAPDeliver}
	op := gen.Op{K: g.keys.Next(worker), F: kinds[g.draws[worker].Pick(70, 16, 7, 7)]}
	if g.hasRead[worker] && op.F == check.FJMAPGet {
		op.F = check.FJMAPSet
	}
	g.hasRead[worker] = op.F == check.FJMAPGet
	g.count[worker]++
	if !g.hasRead[worker] {
		op.V = check.JMAPOp{Version: fmt.Sprintf("v%d.%d", worker, g.count[worker])}
	}
	return op
}

type object = map[string]interface{}

// jmapRegister has the ids of one key. All clients share it.
type jmapRegister struct {
	account           string
	mailboxes, emails [jmapEmails]string
}

type jmapEmail struct {
	Keywords   map[string]bool `json:"keywords"`
	MailboxIDs map[string]bool `json:"mailboxIds"`
}

// email gives the properties that email i has in a version.
func (r *jmapRegister) email(i int, version string) jmapEmail {
	keywords := map[string]bool{}
	if version != "" {
		keywords[version] = true
		i += int(version[len(version)-1])
	}
	return jmapEmail{keywords, map[string]bool{r.mailboxes[i%jmapEmails]: true}}
}

// jmapResult has the members of all results that the client reads.
type jmapResult struct {
	Type            string // of an error
	State, NewState string
	Created         map[string]struct{ ID string }
	Updated         object
	List            []struct {
		ID, Name string
		jmapEmail
	}
}

// version of emails that no client wrote is a description, which no history explains.
func (r *jmapRegister) version(result *jmapResult) string {
	found, version := map[string]jmapEmail{}, ""
	for _, email := range result.List {
		found[email.ID] = email.jmapEmail
		for keyword := range email.Keywords {
			version = keyword
		}
	}
	for i, id := range r.emails {
		if !reflect.DeepEqual(found[id], r.email(i, version)) {
			return fmt.Sprintf("torn: %v", result.List)
		}
	}
	return version
}

// jmapClient writes on the condition that the state is the one that it saw last.
type jmapClient struct {
	davClient          // JMAP shares its port
	mail      *session // for IMAP and LMTP
	last      map[string]check.JMAPOp
	reader    string // "" for the owner of each key
}

func (l jmapLoad) NewClient(e *Env, draws *gen.Stream, node *cluster.Node) Client {
	c := &jmapClient{davClient{session: newSession(e, draws, node)},
		newSession(e, draws, node), map[string]check.JMAPOp{}, ""}
	if len(l.readers) > 0 {
		c.reader = l.readers[draws.Intn(len(l.readers))]
	}
	return c
}

func (c *jmapClient) Close() {
	c.davClient.Close()
	c.mail.Close()
}

// exchange gives a *client.Lost if no response came. Any other error is a refusal.
func (c *jmapClient) exchange(timeout time.Duration, method, path, body string,
	result interface{}) error {
	if c.patient {
		timeout = finalTimeout
	}
	response, err := c.http.Do(timeout, method, path,
		http.Header{"Content-Type": {"application/json"}}, body)
	if err != nil {
		return err
	}
	if response.Status != http.StatusOK {
		return fmt.Errorf("status %d", response.Status)
	}
	return json.Unmarshal([]byte(response.Body), result)
}

func (c *jmapClient) call(timeout time.Duration, r *jmapRegister, method string,
	args object) (*jmapResult, error) {
	args["accountId"] = r.account
	request := gen.JSON(object{"using": []string{"urn:ietf:params:jmap:core", jmapMail},
		"methodCalls": [][]interface{}{{method, args, "0"}}})
	var response struct{ MethodResponses [1][3]json.RawMessage }
	result := &jmapResult{}
	err := c.exchange(timeout, http.MethodPost, "/jmap/api", string(request), &response)
	if err == nil {
		err = json.Unmarshal(response.MethodResponses[0][1], result)
	}
	if err == nil && result.Type != "" {
		err = errors.New(result.Type)
	}
	return result, err
}

// share gives all readers the mailbox at once, so that they keep their index. LMTP delivers
// into a shared folder only with the right p.
func (c *jmapClient) share(mailbox string) error {
	reply, err := c.mail.imap.Do(client.WriteTimeout, "SETACL "+mailbox+" anyone lrswipte")
	if err == nil && !reply.OK() {
		err = fmt.Errorf("SETACL: %s", reply.Text)
	}
	return err
}

func (c *jmapClient) makeMailboxes(key string, r *jmapRegister) error {
	var session struct{ PrimaryAccounts map[string]string }
	err := c.exchange(client.ReadTimeout, http.MethodGet, "/jmap/session", "", &session)
	r.account = session.PrimaryAccounts[jmapMail]
	places := map[string]int{}
	for i := 0; i < jmapEmails && err == nil; i, key = i+1, key+"x" {
		_, name := split(key)
		places[name] = i
		err = c.mail.enter(key)
		if err == nil && c.reader != "" {
			err = c.share(name)
		}
	}
	if err != nil {
		return err
	}
	result, err := c.call(client.ReadTimeout, r, "Mailbox/get", object{})
	for _, mailbox := range result.List {
		if i, ok := places[mailbox.Name]; ok {
			r.mailboxes[i] = mailbox.ID
		}
	}
	return err
}

// makeRegister uses new emails in each attempt, so an earlier one cannot change them later.
func (c *jmapClient) makeRegister(key string) error {
	r := &jmapRegister{}
	owner, _ := split(key)
	if err := c.connect(owner); err != nil {
		return err
	}
	if err := c.makeMailboxes(key, r); err != nil {
		return err
	}
	create := object{}
	for i := range r.emails {
		create[fmt.Sprint("e", i)] = object{"mailboxIds": r.email(i, "").MailboxIDs,
			"subject": fmt.Sprint("email ", c.env.nextConn())}
	}
	result, err := c.call(client.WriteTimeout, r, "Email/set", object{"create": create})
	if err != nil {
		return err
	}
	if len(result.Created) != jmapEmails {
		return errors.New("not all emails were created")
	}
	for i := range r.emails {
		r.emails[i] = result.Created[fmt.Sprint("e", i)].ID
	}
	c.env.registers.Store(key, r)
	return nil
}

func (c *jmapClient) Invoke(_ context.Context, op gen.Op) Result {
	if op.F == check.FJMAPAppend || op.F == check.FJMAPDeliver {
		return c.addMail(op)
	}
	if err := c.env.ensure("register "+op.K, func() error { return c.makeRegister(op.K) }); err != nil {
		return c.notDone(err)
	}
	user := c.reader
	if user == "" {
		user, _ = split(op.K)
	}
	if err := c.connect(user); err != nil {
		return c.notDone(err)
	}
	r, _ := c.env.registers.Load(op.K)
	if op.F == check.FJMAPGet {
		return c.getEmails(op.K, r.(*jmapRegister))
	}
	return c.setEmails(op, r.(*jmapRegister))
}

func (c *jmapClient) addMail(op gen.Op) Result {
	id := op.V.(check.JMAPOp).Version
	if op.F == check.FJMAPDeliver {
		return c.mail.deliver(op.K, check.AppendIn{ID: id, Size: jmapMailSize})
	}
	if err := c.mail.enter(op.K); err != nil {
		return c.mail.notDone(err)
	}
	_, mailbox := split(op.K)
	return c.mail.result(c.mail.imap.DoLiteral(client.WriteTimeout, "APPEND "+mailbox,
		client.Message(id, jmapMailSize)))
}

func (c *jmapClient) getEmails(key string, r *jmapRegister) Result {
	result, err := c.call(client.ReadTimeout, r, "Email/get",
		object{"ids": r.emails, "properties": []string{"keywords", "mailboxIds"}})
	if err != nil {
		return c.notDone(err)
	}
	c.last[key] = check.JMAPOp{Version: r.version(result), State: result.State, Reader: c.reader}
	return c.done(history.OK, c.last[key], "")
}

func (c *jmapClient) setEmails(op gen.Op, r *jmapRegister) Result {
	last, ok := c.last[op.K]
	if !ok {
		return c.notDone(errors.New("no state is known"))
	}
	out := check.JMAPOp{IfInState: last.State, Expect: last.Version,
		Version: op.V.(check.JMAPOp).Version, Reader: c.reader}
	update := object{}
	for i, id := range r.emails {
		update[id] = r.email(i, out.Version)
	}
	result, err := c.call(client.WriteTimeout, r, "Email/set",
		object{"ifInState": last.State, "update": update})
	if err == nil && len(result.Updated) != jmapEmails {
		err = errors.New("not all emails were updated")
	}
	if err != nil {
		kind, why := client.Outcome(nil, err)
		out.Mismatch = result.Type == "stateMismatch"
		return c.done(kind, out, why)
	}
	out.State = result.NewState
	c.last[op.K] = out
	return c.done(history.OK, out, "")
}
