package check

import (
	"testing"

	"murder/jepsen/internal/history"
)

func TestRenames(t *testing.T) {
	for _, c := range []struct {
		second history.Type // of a RENAME from `from` to "c"
		from   string
		listed []string
		want   Verdict
		word   string
	}{
		{history.OK, "b", []string{"c", "c/sub"}, Pass, ""},
		{history.Info, "b", []string{"c", "c/sub"}, Pass, ""},
		{history.Fail, "b", []string{"c", "c/sub"}, Fail, "was refused"},
		{history.OK, "a", []string{"c", "c/sub"}, Fail, "twice"},
		{history.OK, "b", []string{"b/sub", "c"}, Fail, "one place"},
		{history.OK, "b", []string{}, Fail, "one place"},
	} {
		p := &past{t: t}
		p.do(1, history.OK, FRenameFolder, "b", "a")
		p.do(2, c.second, FRenameFolder, "c", c.from)
		p.do(3, history.OK, FLocate, nil, c.listed)
		p.expect(Renames, nil, c.want, c.word)
	}
}
