//! What the HTTP clients and servers of both programs share.

pub mod enrol;
pub mod listen;
pub mod loopback;
pub mod proxy;
pub mod response;
pub mod retry;
