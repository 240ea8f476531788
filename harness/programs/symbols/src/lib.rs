//! The functions, files and lines of programs and libraries: 64-bit ELF, little endian.
//!
//! An [`Image`] maps its file, and parses each table when it is first needed. It takes names from
//! Go's `.gopclntab`, from DWARF, from `.symtab` and from `.dynsym`, also in a separate debug file.
//! A damaged table gives fewer answers, and no panic.
//!
//! An *address* is one of the file, as `objdump` shows it. [`Image::address_of`] leads there from
//! a position in the file.

mod bodies;
mod debug_file;
mod dwarf;
mod elf;
mod go;
mod image;
mod lookup;
mod names;
mod own;
mod table;

pub use bodies::Body;
pub use elf::Section;
pub use go::GoFrame;
pub use image::{Frame, Function, Image, Source};
pub use own::OwnCode;
