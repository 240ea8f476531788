//! Writes the wire format of Protocol Buffers.

const VARIABLE: u64 = 0;
const FIXED_64: u64 = 1;
const WITH_SIZE: u64 = 2;

/// The encoded fields of a message. Each function adds a field with its number.
#[derive(Default)]
pub(super) struct Fields(Vec<u8>);

impl Fields {
    pub fn number(self, field: u64, value: u64) -> Self {
        self.variable(field << 3 | VARIABLE).variable(value)
    }

    pub fn fixed(self, field: u64, value: u64) -> Self {
        self.variable(field << 3 | FIXED_64).bytes(&value.to_le_bytes())
    }

    pub fn text(self, field: u64, text: &str) -> Self {
        self.with_size(field, text.as_bytes())
    }

    pub fn message(self, field: u64, message: &Self) -> Self {
        self.with_size(field, &message.0)
    }

    pub fn into_bytes(self) -> Vec<u8> {
        self.0
    }

    fn with_size(self, field: u64, bytes: &[u8]) -> Self {
        self.variable(field << 3 | WITH_SIZE).variable(bytes.len() as u64).bytes(bytes)
    }

    fn variable(mut self, number: u64) -> Self {
        crate::varint::push(&mut self.0, number);
        self
    }

    fn bytes(mut self, bytes: &[u8]) -> Self {
        self.0.extend(bytes);
        self
    }
}
