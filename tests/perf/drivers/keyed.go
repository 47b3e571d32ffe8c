// keyed.go - the load of `weir bench app` from an independent client, franz-go.
//
// Latency counts from the time at which a record was due. The topic must hold no keyed records yet.
// The output is one line of key=value pairs.
package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"flag"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const drainTimeout = 60 * time.Second

var (
	bootstrap  = flag.String("bootstrap", "", "addresses of brokers, separated by commas")
	topic      = flag.String("topic", "", "an existing topic")
	partitions = flag.Int("partitions", 100, "partitions of the topic")
	producers  = flag.Int("producers", 4, "idempotent producers with acks=all")
	consumers  = flag.Int("consumers", 4, "consumers that divide the partitions")
	rate       = flag.Int("rate", 10000, "records per second of all producers together")
	recordSize = flag.Int("record-size", 1024, "bytes of a value")
	linger     = flag.Duration("linger", time.Millisecond, "how long a batch waits for more records")
	warmup     = flag.Duration("warmup", time.Second, "time before the measurement")
	duration   = flag.Duration("duration", 2*time.Second, "time of the measurement")
	ctx        = context.Background()
)

// A record's key is its number, which indexes the times.
type run struct {
	acked, consumed []time.Time
	pending         sync.WaitGroup
	batches         atomic.Int64
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func computeDue(number int) time.Duration {
	return time.Duration(number) * time.Second / time.Duration(*rate)
}

func countRecords(length time.Duration) int {
	return int(length.Seconds() * float64(*rate))
}

func (r *run) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	r.batches.Add(1)
}

func (r *run) noteArrival(times []time.Time, record *kgo.Record) {
	if record.Key == nil {
		return
	}
	number := binary.BigEndian.Uint64(record.Key)
	if !times[number].IsZero() {
		log.Fatalf("record %d arrived twice", number)
	}
	times[number] = time.Now()
	r.pending.Done()
}

func (r *run) startConsumer(seeds kgo.Opt, first int) {
	offsets := map[int32]kgo.Offset{}
	for partition := first; partition < *partitions; partition += *consumers {
		offsets[int32(partition)] = kgo.NewOffset().AtStart()
	}
	client, err := kgo.NewClient(seeds, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{*topic: offsets}))
	check(err)
	go func() {
		for {
			fetches := client.PollFetches(ctx)
			check(fetches.Err())
			fetches.EachRecord(func(record *kgo.Record) { r.noteArrival(r.consumed, record) })
		}
	}()
}

// The record without a key loads the metadata and the producer id before the clock starts.
func (r *run) startProducer(seeds kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(seeds, kgo.DefaultProduceTopic(*topic), kgo.ProducerLinger(*linger),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(r))
	check(err)
	check(client.ProduceSync(ctx, &kgo.Record{}).FirstErr())
	return client
}

func (r *run) produceRecords(clients []*kgo.Client, start time.Time) {
	value := make([]byte, *recordSize)
	rand.Read(value)
	onAck := func(record *kgo.Record, err error) {
		check(err)
		r.noteArrival(r.acked, record)
	}
	for number := range r.acked {
		time.Sleep(computeDue(number) - time.Since(start))
		key := binary.BigEndian.AppendUint64(nil, uint64(number))
		clients[number%len(clients)].Produce(ctx, &kgo.Record{Key: key, Value: value}, onAck)
	}
}

func printLatency(prefix string, times []time.Time, start time.Time) {
	var ms []float64
	for number := countRecords(*warmup); number < len(times); number++ {
		ms = append(ms, 1000*(times[number].Sub(start)-computeDue(number)).Seconds())
	}
	slices.Sort(ms)
	fmt.Printf("%sp50_ms=%g %sp99_ms=%g ", prefix, ms[len(ms)/2], prefix, ms[len(ms)*99/100])
}

func main() {
	flag.Parse()
	if *bootstrap == "" || *topic == "" || min(*producers, *consumers, countRecords(*duration)) < 1 {
		log.Fatal("a run needs --bootstrap, --topic, and at least one producer, consumer and record")
	}
	time.AfterFunc(*warmup+*duration+drainTimeout, func() { log.Fatal("timed out waiting for records") })
	seeds, total := kgo.SeedBrokers(strings.Split(*bootstrap, ",")...), countRecords(*warmup+*duration)
	r := &run{acked: make([]time.Time, total), consumed: make([]time.Time, total)}
	r.pending.Add(2 * total)
	for first := range min(*consumers, *partitions) {
		r.startConsumer(seeds, first)
	}
	clients := make([]*kgo.Client, *producers)
	var starting sync.WaitGroup
	for i := range clients {
		starting.Go(func() { clients[i] = r.startProducer(seeds) })
	}
	starting.Wait()
	r.batches.Store(0)
	start := time.Now()
	r.produceRecords(clients, start)
	r.pending.Wait()
	printLatency("", r.consumed, start)
	printLatency("ack_", r.acked, start)
	fmt.Printf("total_records=%d records_per_batch=%g\n", total, float64(total)/float64(r.batches.Load()))
}
