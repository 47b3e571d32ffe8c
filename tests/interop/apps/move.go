// move.go BOOTSTRAP NAME - a mover on franz-go; exactly_once.py says what it does.
package main

import (
	"context"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, name := context.Background(), os.Args[2]
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.TransactionalID(name), kgo.ConsumerGroup(name), kgo.InstanceID(name), kgo.ConsumeTopics("in"),
		kgo.RequireStableFetchOffsets(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	fatal(err)
	_, _, err = s.Client().ProducerID(ctx) // aborts what the last process has left
	fatal(err)
	for {
		var out []*kgo.Record
		s.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			out = append(out, &kgo.Record{Topic: name, Partition: r.Partition, Value: append([]byte("+"), r.Value...)})
		})
		fatal(s.Begin())
		fatal(s.ProduceSync(ctx, out...).FirstErr())
		_, err = s.End(ctx, kgo.TryCommit)
		fatal(err)
	}
}
