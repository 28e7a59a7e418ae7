//! Encoding of messages between nodes: protobuf, followed by a checksum. Without TLS, most bit errors in transit would go
//! unnoticed. TCP's checksum has only 16 bits, and a proxy computes a new one.

use std::marker::PhantomData;

use bytes::{Buf, BufMut, Bytes};
use prost::Message;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

/// Key of a `fixed32` field with the highest possible number.
const KEY: [u8; 5] = [0xFD, 0xFF, 0xFF, 0xFF, 0x0F];
const TRAILER_BYTES: usize = KEY.len() + 4;

/// Codec for both ends of every call in `proto/cratekeeper/peer`. Returns `DATA_LOSS` for corrupt messages.
#[derive(Debug)]
pub struct CheckedCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for CheckedCodec<T, U> {
    fn default() -> Self {
        CheckedCodec(PhantomData)
    }
}

impl<T, U> Codec for CheckedCodec<T, U>
where
    T: Message + Send + 'static,
    U: Message + Default + Send + 'static,
{
    type Encode = T;
    type Decode = U;
    type Encoder = CheckedEncoder<T>;
    type Decoder = CheckedDecoder<U>;

    fn encoder(&mut self) -> CheckedEncoder<T> {
        CheckedEncoder { encoded: Vec::new(), message: PhantomData }
    }

    fn decoder(&mut self) -> CheckedDecoder<U> {
        CheckedDecoder(PhantomData)
    }
}

/// Encoder for one direction of a call.
#[derive(Debug)]
pub struct CheckedEncoder<T> {
    /// Buffer for the last message. Reused, so that a stream of large messages allocates only once.
    encoded: Vec<u8>,
    message: PhantomData<T>,
}

impl<T: Message> Encoder for CheckedEncoder<T> {
    type Item = T;
    type Error = Status;

    fn encode(&mut self, message: T, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        seal(&message, &mut self.encoded)?;
        buffer.reserve(self.encoded.len());
        buffer.put_slice(&self.encoded);
        Ok(())
    }
}

/// Decoder for one direction of a call.
#[derive(Debug)]
pub struct CheckedDecoder<U>(PhantomData<U>);

impl<U: Message + Default> Decoder for CheckedDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        let sealed = buffer.copy_to_bytes(buffer.remaining());
        open(sealed).map(Some)
    }
}

fn seal(message: &impl Message, encoded: &mut Vec<u8>) -> Result<(), Status> {
    encoded.clear();
    encoded.reserve(message.encoded_len() + TRAILER_BYTES);
    message.encode(encoded).map_err(|error| Status::internal(error.to_string()))?;
    let checksum = crc32c::crc32c(encoded);
    encoded.put_slice(&KEY);
    encoded.put_u32_le(checksum);
    Ok(())
}

fn open<U: Message + Default>(mut sealed: Bytes) -> Result<U, Status> {
    let message = sealed.split_to(sealed.len().saturating_sub(TRAILER_BYTES));
    let checksum = crc32c::crc32c(&message).to_le_bytes();
    if sealed.strip_prefix(&KEY) != Some(checksum.as_slice()) {
        return Err(Status::data_loss("the message was corrupted in transit"));
    }
    U::decode(message).map_err(|error| Status::internal(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::peer as pb;

    fn reply() -> pb::VoteReply {
        let id = |index| pb::LogId { term: 7, leader: 2, index };
        pb::VoteReply {
            vote: Some(pb::Vote { term: 7, node: 2, committed: false }),
            granted: false,
            last_log_id: Some(id(300)),
            pending: false,
        }
    }

    fn sealed(message: &impl Message) -> Vec<u8> {
        let mut encoded = vec![1, 2, 3];
        seal(message, &mut encoded).expect("it can be encoded");
        encoded
    }

    fn opened<U: Message + Default>(bytes: &[u8]) -> Result<U, Status> {
        open(Bytes::copy_from_slice(bytes))
    }

    #[test]
    fn a_flipped_bit_in_a_message_is_detected() {
        let bytes = sealed(&reply());
        assert_eq!(opened::<pb::VoteReply>(&bytes).expect("whole"), reply());
        for bit in 0..bytes.len() * 8 {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            let refusal = opened::<pb::VoteReply>(&flipped).expect_err("a damaged message");
            assert_eq!(refusal.code(), tonic::Code::DataLoss, "bit {bit}");
        }
    }

    #[test]
    fn an_empty_message_has_a_checksum_too() {
        let bytes = sealed(&pb::Accepted {});
        assert_eq!(bytes.len(), TRAILER_BYTES);
        assert!(opened::<pb::Accepted>(&bytes).is_ok());
    }

    #[test]
    fn a_message_without_a_checksum_is_refused() {
        // It ends with a whole field, so protobuf alone would accept it.
        assert!(opened::<pb::VoteReply>(&reply().encode_to_vec()).is_err());
    }
}
