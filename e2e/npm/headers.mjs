// Receives one message from the server at SQS_ADDRESS, and prints the values of its attributes as JSON.
// TestEveryHeaderReachesTheSDKs in package e2e starts it with: node headers.mjs QUEUE
import { GetQueueUrlCommand, ReceiveMessageCommand, SQSClient } from "@aws-sdk/client-sqs";

const client = new SQSClient({
  endpoint: `http://${process.env.SQS_ADDRESS}`,
  region: "us-east-1",
  credentials: { accessKeyId: "test", secretAccessKey: "test" },
});
const { QueueUrl } = await client.send(new GetQueueUrlCommand({ QueueName: process.argv[2] }));
const { Messages } = await client.send(new ReceiveMessageCommand({ QueueUrl, MessageAttributeNames: ["All"], WaitTimeSeconds: 20 }));

const values = Object.entries(Messages[0].MessageAttributes).map(([name, a]) => [name, a.StringValue]);
console.log(JSON.stringify(Object.fromEntries(values)));
