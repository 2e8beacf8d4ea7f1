package nemesis

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// Damage to the files of a node. Finding nothing to damage is an error.

const pageSize = 4096

// Offsets in a meta page of LMDB on a 64-bit machine (MDB_meta in mdb.c).
const (
	metaRootAt  = 128
	metaTxnIDAt = 144
)

// matches lists paths in the data directory. Segments may be in subdirectories.
func matches(t target, pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(t.node.Data(), pattern))
	if pattern == segments {
		paths = append(paths, matches(t, "bodies/seg/*/*/*.seg")...)
	}
	return paths
}

// remove deletes what matches the pattern in the data directory.
func remove(pattern string) step {
	return func(t target) error {
		paths := matches(t, pattern)
		if len(paths) == 0 {
			return fmt.Errorf("%s has no %s", t.node.Name, pattern)
		}
		for _, path := range paths {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
		return nil
	}
}

// pageChooser returns page numbers of a file.
type pageChooser func(content []byte) []int

// zero overwrites the chosen pages in each file that matches the pattern.
func zero(pattern string, choose pageChooser) step {
	return func(t target) error {
		paths := matches(t, pattern)
		result := fmt.Errorf("%s has no page to damage in %s", t.node.Name, pattern)
		for _, path := range paths {
			content, err := os.ReadFile(path)
			if os.IsNotExist(err) {
				continue // a running node has moved it
			}
			if err != nil {
				return err
			}
			for _, page := range choose(content) {
				if result = zeroPage(path, page); result != nil {
					return result
				}
			}
		}
		return result
	}
}

func zeroPage(path string, page int) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.WriteAt(make([]byte, pageSize), int64(page)*pageSize)
	return err
}

// pagesWith chooses the pages that have the text of the first match. LMDB keeps
// old versions of a page, so this is the page in use and its unused copies.
func pagesWith(expression string) pageChooser {
	return func(content []byte) (pages []int) {
		text := regexp.MustCompile(expression).Find(content)
		for page := 0; text != nil && page < len(content)/pageSize; page++ {
			if bytes.Contains(content[page*pageSize:][:pageSize], text) {
				pages = append(pages, page)
			}
		}
		return pages
	}
}

// rootPage chooses the page of an LMDB file that lists its tables.
func rootPage(content []byte) []int {
	number := binary.LittleEndian.Uint64
	meta := content
	if second := content[pageSize:]; number(second[metaTxnIDAt:]) > number(meta[metaTxnIDAt:]) {
		meta = second
	}
	return []int{int(number(meta[metaRootAt:]))}
}

// middlePage chooses the page in the middle of the written part of a file.
func middlePage(content []byte) []int {
	if all := allButFirstPage(content); len(all) > 0 {
		return []int{all[len(all)/2]}
	}
	return nil
}

// allButFirstPage spares the head of a file, and its unwritten end.
func allButFirstPage(content []byte) (pages []int) {
	written := len(bytes.TrimRight(content, "\x00")) / pageSize
	for page := 1; page < written; page++ {
		pages = append(pages, page)
	}
	return pages
}
