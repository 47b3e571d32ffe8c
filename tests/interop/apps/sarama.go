// sarama.go - an application on Sarama; story.py says what it does.
package main

import (
	"context"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// proof is the hook through which Sarama's users bring SCRAM.
type proof struct {
	hash scram.HashGeneratorFcn
	*scram.ClientConversation
}

func (p *proof) Begin(user, password, authzID string) error {
	client, err := p.hash.NewClient(user, password, authzID)
	if err == nil {
		p.ClientConversation = client.NewConversation()
	}
	return err
}

func (c conf) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: c.Password}, nil
}

func options(c conf) *sarama.Config {
	s := sarama.NewConfig()
	s.Producer.Return.Successes = true
	s.Producer.RequiredAcks = sarama.WaitForAll
	s.Consumer.Offsets.Initial = sarama.OffsetOldest
	s.Consumer.Offsets.AutoCommit.Enable = false
	if c.CA != "" {
		s.Net.TLS.Enable, s.Net.TLS.Config = true, c.tls()
	}
	if c.Mechanism != "" {
		s.Net.SASL.TokenProvider = c
		s.Net.SASL.Enable, s.Net.SASL.User, s.Net.SASL.Password = true, c.User, c.Password
		s.Net.SASL.Mechanism = sarama.SASLMechanism(c.Mechanism)
		hash := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
		s.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &proof{hash: hash[c.Mechanism]} }
	}
	return s
}

func write(c conf) {
	producer, err := sarama.NewSyncProducer(c.Servers, options(c))
	fatal(err)
	defer producer.Close()
	var batch []*sarama.ProducerMessage
	lines(func(line string) {
		text := sarama.StringEncoder(line)
		batch = append(batch, &sarama.ProducerMessage{Topic: c.Topic, Key: text, Value: text})
	})
	fatal(producer.SendMessages(batch))
}

type member struct{ conf }

func (m member) Setup(s sarama.ConsumerGroupSession) error {
	tellOwned(s.Claims()[m.Topic])
	return nil
}

func (m member) Cleanup(sarama.ConsumerGroupSession) error {
	tellOwned(nil)
	return nil
}

func (m member) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case r := <-claim.Messages():
			if r == nil {
				return nil
			}
			s.MarkMessage(r, "")
			s.Commit()
			tellRead(r.Value)
		case <-s.Context().Done():
			return nil
		}
	}
}

func read(c conf) {
	group, err := sarama.NewConsumerGroup(c.Servers, c.Group, options(c))
	fatal(err)
	defer group.Close()
	ctx, stop := context.WithCancel(context.Background())
	go func() { untilStdinEnds(); stop() }()
	for ctx.Err() == nil {
		fatal(group.Consume(ctx, []string{c.Topic}, member{c}))
	}
}

func main() {
	role, c := started()
	map[string]func(conf){"write": write, "read": read}[role](c)
}
