// kafkajs.js - an application on KafkaJS; story.py says what it does.
const fs = require('fs');
const { Kafka, logLevel } = require('kafkajs');

const [, , role, text] = process.argv;
const conf = JSON.parse(text);
const kafka = new Kafka({
	brokers: conf.servers,
	logLevel: logLevel.WARN,
	logCreator: () => ({ log }) => console.error(log.message, JSON.stringify(log)),
	...(conf.mechanism && {
		ssl: { ca: [fs.readFileSync(conf.ca)] },
		sasl: {
			mechanism: conf.mechanism.toLowerCase(), username: conf.user, password: conf.password,
			oauthBearerProvider: async () => ({ value: conf.password }),
		},
	}),
	...(conf.pem && { ssl: { ca: [fs.readFileSync(conf.ca)], key: fs.readFileSync(conf.pem), cert: fs.readFileSync(conf.pem) } }),
});
const tell = (what, value) => console.log(`${what} ${JSON.stringify(value)}`);

async function write() {
	const producer = kafka.producer();
	await producer.connect();
	const lines = fs.readFileSync(0, 'utf8').split('\n').filter(Boolean);
	await producer.send({ topic: conf.topic, messages: lines.map(line => ({ key: line, value: line })) });
	await producer.disconnect();
}

async function read() {
	const consumer = kafka.consumer({ groupId: conf.group, heartbeatInterval: 500, maxWaitTimeInMs: 500 });
	consumer.on(consumer.events.GROUP_JOIN, e => tell('owns', e.payload.memberAssignment[conf.topic] || []));
	process.stdin.resume().on('end', () => consumer.disconnect());
	await consumer.connect();
	await consumer.subscribe({ topics: [conf.topic], fromBeginning: true });
	await consumer.run({
		autoCommit: false,
		eachMessage: async ({ partition, message }) => {
			const offset = `${BigInt(message.offset) + 1n}`;
			await consumer.commitOffsets([{ topic: conf.topic, partition, offset }]);
			tell('read', message.value.toString());
		},
	});
}

({ write, read })[role]().catch(why => { console.error(why); process.exit(1); });
