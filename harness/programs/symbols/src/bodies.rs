//! The code of the functions of a program and its libraries, without those of its language.

use addr2line::gimli::{BaseAddresses, CieOrFde, EhFrame, LittleEndian, UnwindSection};
use memchr::memmem;

use crate::{Function, Image, own};

/// The code of a function, which need not have a name.
#[derive(Clone, Copy)]
pub struct Body {
    /// The address of its first instruction.
    pub entry: u64,
    /// It is not empty.
    pub code: &'static [u8],
    /// Whether it is [own code](Image::own_code). In a stripped file, all is.
    pub is_own: bool,
    /// Whether Go has compiled it.
    pub is_go: bool,
}

impl Image {
    /// In the order of their entries. They do not overlap.
    pub fn bodies(&self) -> Vec<Body> {
        let mut all =
            if self.is_stripped() { self.unwound().unwrap_or_default() } else { self.named() };
        all.sort_by_key(|body| body.entry);
        all.dedup_by(|next, kept| next.entry - kept.entry < kept.code.len() as u64);
        all
    }

    fn named(&self) -> Vec<Body> {
        let own = self.own_code().map(|own| own.functions).unwrap_or_default();
        let body = |function: Function| {
            let is_own = own.binary_search_by_key(&function.entry, |it| it.entry).is_ok();
            (is_own || own::is_of_library(&function)).then_some(())?;
            Some(Body {
                is_own,
                is_go: function.is_go,
                ..self.body(function.entry, function.size)?
            })
        };
        self.functions().into_iter().filter_map(body).collect()
    }

    /// Those that `.eh_frame` describes.
    fn unwound(&self) -> Option<Vec<Body>> {
        let (section, text) = (self.section(".eh_frame")?, self.section(".text")?);
        let table = EhFrame::new(section.bytes, LittleEndian);
        let bases = BaseAddresses::default().set_eh_frame(section.address);
        let (mut entries, mut all) = (table.entries(&bases), Vec::new());
        while let Ok(Some(entry)) = entries.next() {
            if let CieOrFde::Fde(partial) = entry
                && let Ok(entry) = partial.parse(EhFrame::cie_from_offset)
                && entry.initial_address().wrapping_sub(text.address) < text.bytes.len() as u64
                && !entry.is_signal_trampoline()
            {
                all.extend(self.body(entry.initial_address(), entry.len()));
            }
        }
        Some(all)
    }

    fn body(&self, entry: u64, size: u64) -> Option<Body> {
        let code = self.bytes_at(entry)?.get(..size as usize).filter(|code| !code.is_empty())?;
        Some(Body { entry, code, is_own: true, is_go: false })
    }
}

impl Function {
    /// Whether its name suggests that it takes a lock, or is atomic.
    pub fn seems_to_synchronise(&self) -> bool {
        let symbol = self.symbol.to_ascii_lowercase();
        let has_any =
            |parts: &[&str]| parts.iter().any(|it| memmem::find(&symbol, it.as_bytes()).is_some());
        has_any(&["lock", "mutex", "atomic", "acquire", "sem_wait"])
            && !has_any(&["unlock", "block", "clock", "release", "leave", "drop", "deref"])
    }
}
