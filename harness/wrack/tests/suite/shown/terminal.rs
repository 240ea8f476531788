//! Colour, wrapping and length of terminal output.
