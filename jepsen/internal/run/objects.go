package run

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"murder/jepsen/internal/check"
	"murder/jepsen/internal/gen"
	"murder/jepsen/internal/history"
	"murder/jepsen/internal/nemesis"
	"murder/jepsen/internal/store"
	"murder/jepsen/internal/workload"
)

// bucketTune has objects written, repacked and deleted within seconds.
const bucketTune = "objects_ms=1000,objects_full_ms=5000,object_grace_ms=5000,object_size=300000," +
	"sweep_placed_ms=500,upkeep_ms=1000,s3_pause_ms=50,object_cache=16000000,"

const (
	bucketTimeout = 5 * time.Minute // of one command, and for garbage to go
	bucketAge     = 2 * time.Second // then all mail is old
)

func (o *Options) hasBucket() bool {
	return o.Workload == workload.Objects || o.needs(nemesis.Store)
}

// objects runs `murderctl objects`. Its result is decoded even if it fails.
func (s *state) objects(ctx context.Context, verb string, result interface{}) error {
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	var out bytes.Buffer
	err := s.cluster.Frontends()[0].CtlTo(ctx, &out, "objects", verb)
	if result != nil && json.Unmarshal(out.Bytes(), result) != nil && err == nil {
		err = errors.New("its result is not JSON")
	}
	if err != nil {
		return fmt.Errorf("objects %s: %w: %.400s", verb, err, out.Bytes())
	}
	return nil
}

type verified struct {
	Complete bool
	Affected int
	Messages []struct{ User, Folder string }
}

// flushMail moves all mail to the bucket, where the final reads then find it.
func (s *state) flushMail(ctx context.Context) error {
	if err := s.objects(ctx, "resume", nil); err != nil {
		return err
	}
	sleep(ctx, bucketAge)
	if err := s.objects(ctx, "flush", nil); err != nil {
		return err
	}
	return s.objects(ctx, "verify", nil)
}

// loseObjects tries each lasting harm, and gives the objects back.
func (s *state) loseObjects(ctx context.Context) error {
	for _, harm := range []store.Harm{store.Forgotten, store.Altered, store.Truncated} {
		if err := s.loseObject(ctx, harm); err != nil {
			return err
		}
	}
	return s.objects(ctx, "verify", nil)
}

// loseObject harms objects in turn until verify reports one, and then reads all mailboxes.
func (s *state) loseObject(ctx context.Context, harm store.Harm) error {
	bucket := s.cluster.Store
	keys := bucket.Keys()
	for _, i := range s.seed.Stream(fmt.Sprint("harm ", harm)).Perm(len(keys)) {
		var v verified
		bucket.SetHarm(keys[i], harm)
		defer bucket.SetHarm(keys[i], store.Unharmed)
		err := s.objects(ctx, "verify", &v)
		if !v.Complete || (err == nil) != (v.Affected == 0) {
			return fmt.Errorf("verify beside a lost object: %d messages, and: %v", v.Affected, err)
		}
		if v.Affected > 0 {
			return s.readBesideLoss(ctx, v)
		}
	}
	return errors.New("all objects are harmed, and verify reports none")
}

// readBesideLoss: each mailbox is read whole and right, unless verify has named it.
func (s *state) readBesideLoss(ctx context.Context, v verified) error {
	named := map[string]bool{}
	for _, message := range v.Messages {
		named[message.User+"/"+message.Folder] = true
	}
	node := s.cluster.Frontends()[0]
	if err := node.Stop(); err != nil { // to empty its cache
		return err
	}
	if err := node.Start(ctx); err != nil {
		return err
	}
	if err := s.cluster.AwaitWhole(ctx); err != nil {
		return err
	}
	client := s.work.NewClient(s.load.env, s.seed.Stream("loss"), node)
	defer client.Close()
	for _, key := range s.load.usedKeys() {
		op := gen.Op{F: check.FHarmed, K: key}
		if s.load.invoke(ctx, client, s.load.newProcess(), op) != history.OK && !named[key] {
			return fmt.Errorf("%s is unreadable, and verify has named only %v", key, named)
		}
	}
	return nil
}

// emptyBucket recalls all mail. Then every object must go, and each node have all bodies.
func (s *state) emptyBucket(ctx context.Context) error {
	bucket := s.cluster.Store
	if err := s.objects(ctx, "recall", nil); err != nil {
		return err
	}
	for end := time.Now().Add(bucketTimeout); len(bucket.Keys()) > 0; {
		if time.Now().After(end) || !sleep(ctx, time.Second) {
			return fmt.Errorf("after a recall, the bucket keeps %v", bucket.Keys())
		}
	}
	counts, complaints := bucket.Report()
	s.step(fmt.Sprint("requests to the store: ", counts))
	if len(complaints) > 0 {
		return errors.New(complaints[0])
	}
	if err := s.cluster.AwaitWhole(ctx); err != nil {
		return err
	}
	return s.cluster.Verify(ctx)
}

// inBucket takes one of the steps above, if the run has a bucket and has not failed.
func (s *state) inBucket(ctx context.Context, what string, do func(context.Context) error) {
	if !s.o.hasBucket() || len(s.notes.Failed) > 0 {
		return
	}
	s.step(what)
	if err := do(ctx); err != nil {
		s.notes.failed("%s: %v", what, err)
	}
}
