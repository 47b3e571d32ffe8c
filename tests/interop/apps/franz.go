// franz.go - an application on franz-go; story.py says what it does.
package main

import (
	"context"
	"log"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func login(c conf) []kgo.Opt {
	if c.PEM != "" {
		return []kgo.Opt{kgo.DialTLSConfig(c.tls())}
	}
	if c.Mechanism == "" {
		return nil
	}
	auth := scram.Auth{User: c.User, Pass: c.Password, IsToken: c.Delegated}
	how := map[string]kgo.Opt{
		"PLAIN":         kgo.SASL(plain.Auth{User: c.User, Pass: c.Password}.AsMechanism()),
		"SCRAM-SHA-256": kgo.SASL(auth.AsSha256Mechanism()),
		"SCRAM-SHA-512": kgo.SASL(auth.AsSha512Mechanism()),
		"OAUTHBEARER":   kgo.SASL(oauth.Auth{Token: c.Password}.AsMechanism()),
	}
	return []kgo.Opt{kgo.DialTLSConfig(c.tls()), how[c.Mechanism]}
}

func write(c conf, opts []kgo.Opt) {
	client, err := kgo.NewClient(opts...)
	fatal(err)
	defer client.Close()
	lines(func(line string) {
		client.Produce(context.Background(), &kgo.Record{Topic: c.Topic, Key: []byte(line), Value: []byte(line)},
			func(_ *kgo.Record, err error) { fatal(err) })
	})
	fatal(client.Flush(context.Background()))
}

// owned follows an assignment that changes by parts.
type owned struct {
	sync.Mutex
	partitions map[int32]bool
}

func (o *owned) change(parts []int32, isOurs bool) {
	o.Lock()
	defer o.Unlock()
	for _, p := range parts {
		if isOurs {
			o.partitions[p] = true
		} else {
			delete(o.partitions, p)
		}
	}
	tellOwned(slices.Collect(maps.Keys(o.partitions)))
}

func read(c conf, opts []kgo.Opt) {
	if c.Protocol == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer(), kgo.Balancers(kgo.RangeBalancer()))
	}
	o := owned{partitions: map[int32]bool{}}
	gone := func(_ context.Context, _ *kgo.Client, lost map[string][]int32) { o.change(lost[c.Topic], false) }
	client, err := kgo.NewClient(append(opts, kgo.ConsumerGroup(c.Group), kgo.ConsumeTopics(c.Topic),
		kgo.DisableAutoCommit(), kgo.OnPartitionsRevoked(gone), kgo.OnPartitionsLost(gone),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, got map[string][]int32) {
			o.change(got[c.Topic], true)
		}))...)
	fatal(err)
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	go func() { untilStdinEnds(); stop() }()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		records := fetches.Records()
		if len(records) > 0 {
			fatal(client.CommitRecords(context.Background(), records...))
		}
		for _, r := range records {
			tellRead(r.Value)
		}
	}
}

func main() {
	role, c := started()
	opts := append(login(c), kgo.SeedBrokers(c.Servers...))
	map[string]func(conf, []kgo.Opt){"write": write, "read": read}[role](c, opts)
}
