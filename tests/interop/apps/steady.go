// steady.go - a producer and a consumer on franz-go; tests/perf/outage.py has the protocol.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// parseSetting turns "FetchMaxWait=1s" into the option of that name.
func parseSetting(setting string) kgo.Opt {
	name, value, _ := strings.Cut(setting, "=")
	d, err := time.ParseDuration(value)
	fatal(err)
	return map[string]kgo.Opt{
		"FetchMaxWait":           kgo.FetchMaxWait(d),
		"MetadataMinAge":         kgo.MetadataMinAge(d),
		"ProduceRequestTimeout":  kgo.ProduceRequestTimeout(d),
		"RequestTimeoutOverhead": kgo.RequestTimeoutOverhead(d),
	}[name]
}

func newClient(opts ...kgo.Opt) *kgo.Client {
	for _, setting := range os.Args[4:] {
		opts = append(opts, parseSetting(setting))
	}
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(strings.Split(os.Args[1], ",")...))...)
	fatal(err)
	return client
}

func consume(client *kgo.Client) {
	for {
		client.PollFetches(context.Background()).EachRecord(func(r *kgo.Record) {
			fmt.Printf("read %s\n", r.Value)
		})
	}
}

func reportDelivery(r *kgo.Record, err error) {
	if err != nil {
		fmt.Println("failed", err)
	} else {
		fmt.Printf("acked %s\n", r.Value)
	}
}

func main() {
	name, feed := os.Args[2], os.Args[3]
	go consume(newClient(kgo.ConsumerGroup(name), kgo.ConsumeTopics(feed)))
	producer := newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	lines(func(line string) {
		record := &kgo.Record{Topic: name, Value: []byte(line)}
		_, err := fmt.Sscan(line, &record.Partition)
		fatal(err)
		producer.Produce(context.Background(), record, reportDelivery)
	})
}
