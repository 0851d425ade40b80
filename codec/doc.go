// Package codec decodes SQS messages that a YDB Topic API writer wrote as compressed or
// binary data.
//
// An SQS body must be text, so sqsgate returns such data as base64 and names its format in
// the BodyEncoding attribute. [Decode] returns the original bytes. It returns plain text
// unchanged, so you can call it on every message, whether or not its queue has the attribute
// YdbDecodeBodies:
//
//	out, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &queueURL})
//	if err != nil {
//		return err
//	}
//	for _, m := range out.Messages {
//		data, err := codec.Decode(aws.ToString(m.Body), m.Attributes["BodyEncoding"])
//		if err != nil {
//			return err
//		}
//		fmt.Printf("%s\n", data)
//	}
//
// Decode supports gzip, zstd, lzop and lz4. Use a [Decoder] to change the size limit or to
// add codecs. The package does no I/O and works with any SQS client.
//
// # Server API
//
// Applications need only Decode, Decoder and their options and errors. The gateway uses the
// rest of the package: [Encode] converts an SQS [Message] to a topic [Record], and
// [Encodings.Decode] converts any record back, without decompressing it.
package codec
