// driver.go - the benchmark driver for franz-go; __init__.py describes its commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var ctx = context.Background()

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func formatNumbers[T int32 | int64](numbers []T) string {
	return strings.Trim(fmt.Sprint(numbers), "[]")
}

func report(event, member string, partitions []int32) {
	fmt.Println(event, member, time.Now().UnixMicro(), formatNumbers(partitions))
}

func createClient(bootstrap string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(bootstrap, ",")...))...)
	check(err)
	return client
}

func runMember(stay context.Context, member, bootstrap, topic, group, protocol string) {
	reportAs := func(event string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			report(event, member, partitions[topic])
		}
	}
	options := []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.OnPartitionsAssigned(reportAs("assigned")),
		kgo.OnPartitionsRevoked(reportAs("revoked")), kgo.OnPartitionsLost(reportAs("revoked"))}
	if protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	report("joining", member, nil)
	client := createClient(bootstrap, options...)
	for stay.Err() == nil {
		client.PollFetches(stay)
	}
	report("leaving", member, nil)
	client.Close()
}

func prepareCommit(name, bootstrap, topic string) func() {
	assigned := make(chan struct{})
	signal := sync.OnceFunc(func() { close(assigned) })
	client := createClient(bootstrap, kgo.ConsumerGroup(name), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { signal() }))
	<-assigned
	record := &kgo.Record{Topic: topic, LeaderEpoch: -1}
	return func() {
		record.Offset++
		check(client.CommitRecords(ctx, record))
	}
}

func prepareTransaction(name, bootstrap, topic string) func() {
	client := createClient(bootstrap, kgo.TransactionalID(name), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	_, _, err := client.ProducerID(ctx)
	check(err)
	return func() {
		check(client.BeginTransaction())
		for partition := range int32(3) {
			client.Produce(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: make([]byte, 100)},
				func(_ *kgo.Record, err error) { check(err) })
		}
		check(client.Flush(ctx))
		check(client.EndTransaction(ctx, kgo.TryCommit))
	}
}

var operations = map[string]func(){}

func repeat(kind, bootstrap, topic string, clients int, length time.Duration) {
	prepare := map[string]func(string, string, string) func(){"commit": prepareCommit, "transact": prepareTransaction}[kind]
	var prepared []func()
	for i := range clients {
		name := fmt.Sprintf("%s-%d-%d", kind, os.Getpid(), i)
		if operations[name+bootstrap] == nil {
			operations[name+bootstrap] = prepare(name, bootstrap, topic)
		}
		prepared = append(prepared, operations[name+bootstrap])
	}
	durations := make([][]int64, clients)
	start := time.Now()
	var running sync.WaitGroup
	for i, operation := range prepared {
		running.Go(func() {
			for before := time.Now(); before.Sub(start) < length; before = time.Now() {
				operation()
				durations[i] = append(durations[i], time.Since(before).Microseconds())
			}
		})
	}
	running.Wait()
	fmt.Println("done", time.Since(start).Microseconds(), formatNumbers(slices.Concat(durations...)))
}

func main() {
	leave := map[string]context.CancelFunc{}
	for commands := bufio.NewScanner(os.Stdin); commands.Scan(); {
		switch w := strings.Fields(commands.Text()); w[0] {
		case "join":
			stay, cancel := context.WithCancel(ctx)
			leave[w[1]] = cancel
			go runMember(stay, w[1], w[2], w[3], w[4], w[5])
		case "leave":
			leave[w[1]]()
		default:
			clients, err := strconv.Atoi(w[3])
			check(err)
			length, err := time.ParseDuration(w[4] + "s")
			check(err)
			repeat(w[0], w[1], w[2], clients, length)
		}
	}
}
