package store

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
)

func ask(s *Store, node, method, path, body, ranged string) string {
	r := httptest.NewRequest(method, "/"+Bucket+path, strings.NewReader(body))
	r.Header.Set("Range", ranged)
	w := httptest.NewRecorder()
	s.Handler(node).ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}

func TestEachHarmShowsInAGet(t *testing.T) {
	s := New("secret")
	ask(s, "n1", "PUT", "/a", "0123456789", "")
	for harm, want := range map[Harm]string{Unharmed: "206 012345", Altered: "206 112345",
		Truncated: "206 01234", Forgotten: "<Code>NoSuchKey</Code></Error>"} {
		s.SetHarm("a", harm)
		if got := ask(s, "n1", "GET", "/a", "", "bytes=0-5"); !strings.HasSuffix(got, want) {
			t.Errorf("harm %d: %q", harm, got)
		}
	}
}

func TestAFaultOfOneNodeSparesTheOthers(t *testing.T) {
	s := New("secret")
	s.SetFaults(Faults{Throttled: true, Only: "n2"})
	one, two := ask(s, "n1", "PUT", "/a", "x", ""), ask(s, "n2", "PUT", "/b", "x", "")
	if one != "200 " || !strings.Contains(two, "SlowDown") || s.Felt() != 1 || len(s.Keys()) != 1 {
		t.Fatalf("%q, %q, %v", one, two, s.Keys())
	}
}

func TestItComplainsOfClearTextAndOfOtherBytes(t *testing.T) {
	s := New("secret")
	for _, body := range []string{"a secret", "a secret", "other"} {
		ask(s, "n1", "PUT", "/a", body, "")
	}
	if _, complaints := s.Report(); len(complaints) != 2 {
		t.Fatal(complaints)
	}
}
