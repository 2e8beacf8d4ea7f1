package check

import "murder/jepsen/internal/history"

// Functions of the workload `rename`.
const (
	FLocate       = "locate"        // gives the names of a folder and its subfolder
	FRenameFolder = "rename-folder" // takes a name that is used once; gives the old one
)

// Renames checks the names of folders that move between trees. A folder has one
// name, with its subfolder below it. It never has the name of a refused RENAME,
// and it leaves each name once.
func Renames(h *history.History, _ *Witness) Result {
	r := NewResult("renames")
	refused, left := map[string]*history.Call{}, map[string]*history.Call{}
	for _, call := range h.Calls {
		if call.F != FRenameFolder || call.Type == history.Info {
			continue
		}
		var name string
		if call.Type == history.Fail {
			decode(call.In, &name)
			refused[name] = call
			continue
		}
		decode(call.Out, &name)
		if other := left[name]; other != nil {
			r.Failed([]*history.Call{other, call}, "%s was renamed twice", name)
		}
		left[name] = call
	}
	for name, call := range left {
		if other := refused[name]; other != nil {
			r.Failed([]*history.Call{other, call}, "%s was refused, and exists", name)
		}
	}
	for _, call := range h.Calls {
		if call.F != FLocate || call.Type != history.OK {
			continue
		}
		var names []string
		decode(call.Out, &names)
		if len(names) != 2 || names[1] != names[0]+"/sub" {
			r.Failed([]*history.Call{call}, "the folder is not in one place: %v", names)
		} else if other := refused[names[0]]; other != nil {
			r.Failed([]*history.Call{other, call}, "%s was refused, and exists", names[0])
		}
	}
	r.Count["renamed"], r.Count["refused"] = len(left), len(refused)
	if len(left) == 0 {
		r.Undecided("no folder was renamed")
	}
	return r
}
