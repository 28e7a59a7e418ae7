//! Nodes in a company's network, with a private CA, a proxy and a strict bucket.

mod installation;
mod trust;
