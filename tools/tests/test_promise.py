"""The comparison of APIs names each break behind a re-export, and nothing else."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "promise"))

import api
from built import Library
from listing import Crates

OUTER = "pub use inner::Literal; pub mod all { pub use inner::*; }"
RELEASED = """
    pub struct Literal { pub one: u8 }
    pub struct Sealed { pub one: u8 }
    pub struct Private { pub one: u8, two: u8 }
    #[derive(Clone)] pub struct Cloned;
    pub enum Matched { One, Two { one: u8 } }
    #[non_exhaustive] pub enum Open { One }
    pub trait Required { fn one(); }
    pub trait Provided { fn one(); }
    pub struct Removed { pub one: u8 }
    pub struct Moved;
    pub fn changed(_: u8) {}
    pub fn takes(moved: Moved) {}
"""
TODAY = """
    pub struct Literal { pub one: u8, pub two: u8 }
    pub struct Sealed { pub one: u8, two: u8 }
    #[derive(Debug)] pub struct Private { pub one: u8, two: u8, pub three: u8 }
    pub struct Cloned;
    pub enum Matched { One, Two { one: u8, two: u8 }, Three }
    #[non_exhaustive] pub enum Open { One, Two }
    pub trait Required { fn one(); fn two(); }
    pub trait Provided { fn one(); fn two() {} }
    pub mod place { pub struct Moved; }
    pub use place::Moved;
    pub fn changed(_: u16) {}
    pub const fn takes(renamed: place::Moved) {}
    pub struct Closed { pub one: u8 }
    #[non_exhaustive] pub struct Growing { pub one: u8 }
    #[doc(hidden)] pub struct Hidden;
"""


def listing(inner):
    with tempfile.TemporaryDirectory() as folder:
        built = {}
        for name, text in [("inner", inner), ("outer", OUTER)]:
            source = os.path.join(folder, f"{name}.rs")
            Path(source).write_text(text)
            built[name] = Library(["--crate-name", name, "--test", source], {})
        options = ["--edition=2024", "--crate-type=lib", "--emit=metadata", "--cap-lints=allow"]
        subprocess.run(["rustc", "inner.rs", *options], cwd=folder, check=True)
        built["outer"].arguments += ["--extern", f"inner={folder}/libinner.rmeta"]
        return Crates(api.documents(built, ["outer"])).listing(["outer"])


class Api(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.released, cls.today = listing(RELEASED), listing(TODAY)

    def test_the_same_api_has_no_breaks(self):
        self.assertEqual(api.breaks(self.today, self.today), [])

    def test_each_break_is_named_once(self):
        found = [text.splitlines()[0] for text in api.breaks(self.released, self.today)]
        expected = [
            "outer::Literal changed",
            "outer::all::Cloned implements changed",
            "outer::all::Closed is new, and must be #[non_exhaustive]",
            "outer::all::Matched changed",
            "outer::all::Matched::Two changed",
            "outer::all::Removed was removed",
            "outer::all::Required changed",
            "outer::all::Sealed changed",
            "outer::all::changed() changed",
        ]
        self.assertEqual(found, expected)

    def test_a_second_path_must_stay(self):
        today = dict(self.today)
        del today["outer::all::Literal"]
        self.assertEqual(api.breaks(self.today, today), ["outer::all::Literal was removed"])
