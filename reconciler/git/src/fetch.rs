//! Downloads commits and other objects from a remote.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use git2::{ErrorClass, Oid, Repository};

use crate::deadline::Deadline;
use crate::error::{Error, plain};
use crate::history::tips;
use crate::link::{self, Dialect, Link, Reply, Service};
use crate::packet::{self, Packet, SideBand};

/// The largest reply in bytes. A repository of documents is far smaller, but a broken server may send without end.
const PACK_BYTES_MAX: u64 = 4 << 30;
/// After this time, a reply that still arrives is logged. The pauses between the messages double.
const LOG_AFTER: Duration = Duration::from_secs(1);
/// How many commits of each branch the request names as known. If the server has none of them, it sends everything.
const HAVES_PER_BRANCH_MAX: usize = 32;
/// The depth that Git itself sends to get the complete history of a shallow clone.
const DEEPEN_TO_THE_ROOT: u32 = 0x7fff_ffff;
/// How many objects one request names. Some web servers accept only one megabyte.
const OBJECTS_PER_REQUEST_MAX: usize = 10_000;

/// How much history is fetched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    Full,
    /// Only the newest commit. A repository on the same disk provides the whole history anyway.
    Shallow,
    /// The newest commit of a branch that the clone does not have yet, and otherwise all commits since the last fetch.
    Following,
}

/// The part of a request that does not depend on the version of the protocol.
#[derive(Default)]
struct Wish<'a> {
    wants: &'a [Oid],
    haves: Vec<Oid>,
    /// The commits whose parents the clone does not have.
    boundary: Vec<Oid>,
    deepen: Option<u32>,
    /// Leaves out all files, if the server can do that.
    without_files: bool,
}

/// What the clone has and gets.
pub(crate) struct Extent<'a> {
    pub(crate) depth: Depth,
    /// True if the clone has a commit of this branch.
    pub(crate) is_known: bool,
    /// The commits whose parents a shallow clone does not have.
    pub(crate) boundary: &'a mut BTreeSet<Oid>,
    pub(crate) without_files: bool,
}

/// Downloads `want` with all objects that it needs.
pub(crate) fn commit(
    repository: &Repository,
    link: &mut Link,
    want: Oid,
    extent: Extent<'_>,
    deadline: &Deadline,
) -> Result<(), Error> {
    let Extent { depth, is_known, boundary, without_files } = extent;
    let deepen = match depth {
        Depth::Shallow => Some(1),
        Depth::Following if !is_known => Some(1),
        Depth::Full if !boundary.is_empty() => Some(DEEPEN_TO_THE_ROOT),
        Depth::Full | Depth::Following => None,
    };
    let (haves, known) = (newest_commits(repository)?, boundary.iter().copied().collect());
    let wish = Wish { wants: &[want], haves, boundary: known, deepen, without_files };
    download(repository, link, &wish, boundary, deadline)
}

/// Downloads single objects.
pub(crate) fn objects(
    repository: &Repository,
    link: &mut Link,
    ids: &BTreeSet<Oid>,
    deadline: &Deadline,
) -> Result<(), Error> {
    let ids: Vec<Oid> = ids.iter().copied().collect();
    for wants in ids.chunks(OBJECTS_PER_REQUEST_MAX) {
        let wish = Wish { wants, ..Wish::default() };
        download(repository, link, &wish, &mut BTreeSet::new(), deadline)?;
    }
    Ok(())
}

fn download(
    repository: &Repository,
    link: &mut Link,
    wish: &Wish<'_>,
    boundary: &mut BTreeSet<Oid>,
    deadline: &Deadline,
) -> Result<(), Error> {
    let mut exchange = || {
        let dialect = link.prepare(Service::UploadPack, deadline)?;
        let mut reply = link.call(Service::UploadPack, wish.request(dialect), deadline)?;
        let first = match dialect {
            Dialect::Old { .. } => {
                if wish.deepen.is_some() {
                    read_boundary(&mut reply, boundary, deadline)?;
                }
                Some(skip_acknowledgements(&mut reply, deadline)?)
            }
            Dialect::New { .. } => {
                skip_to_pack(&mut reply, boundary, deadline)?;
                None
            }
        };
        store(repository, SideBand::begun(first, reply), deadline)
    };
    let result = exchange();
    if result.is_err() {
        // The rest of the reply may still arrive in this session.
        link.hang_up();
    }
    result
}

impl Wish<'_> {
    /// Builds a single request that contains everything, so that one exchange is enough.
    ///
    /// After `done`, the server acknowledges the common commits and sends the rest at once.
    fn request(&self, dialect: Dialect) -> Vec<u8> {
        let mut request = match dialect {
            Dialect::Old { .. } => Vec::new(),
            Dialect::New { .. } => link::command("fetch"),
        };
        let mut write = |line: String| packet::write(&mut request, line + "\n");
        match dialect {
            Dialect::Old { multi_ack } => {
                let multi_ack = if multi_ack { " multi_ack_detailed" } else { "" };
                let mut features =
                    format!("{multi_ack} thin-pack side-band-64k ofs-delta no-progress agent=qonnect");
                for want in self.wants {
                    write(format!("want {want}{}", std::mem::take(&mut features)));
                }
            }
            Dialect::New { filter } => {
                ["thin-pack", "ofs-delta", "no-progress"].iter().for_each(|feature| write((*feature).into()));
                if filter && self.without_files {
                    write("filter blob:none".into());
                }
                self.wants.iter().for_each(|want| write(format!("want {want}")));
            }
        }
        self.boundary.iter().for_each(|id| write(format!("shallow {id}")));
        if let Some(depth) = self.deepen {
            write(format!("deepen {depth}"));
        }
        if matches!(dialect, Dialect::Old { .. }) {
            request.extend_from_slice(packet::FLUSH);
        }
        for have in &self.haves {
            packet::write(&mut request, format!("have {have}\n"));
        }
        packet::write(&mut request, "done\n");
        if matches!(dialect, Dialect::New { .. }) {
            request.extend_from_slice(packet::FLUSH);
        }
        request
    }
}

/// Returns the newest commits of every branch in the clone.
pub(crate) fn newest_commits(repository: &Repository) -> Result<Vec<Oid>, Error> {
    let mut haves = Vec::new();
    for tip in tips(repository)? {
        let mut next = Some(tip);
        for _ in 0..HAVES_PER_BRANCH_MAX {
            let Some(commit) = next.and_then(|id| repository.find_commit(id).ok()) else { break };
            haves.push(commit.id());
            next = commit.parent_ids().next();
        }
    }
    Ok(haves)
}

/// Reads how a server with version 2 changes the boundary, and what else precedes the objects.
fn skip_to_pack(reply: &mut Reply, boundary: &mut BTreeSet<Oid>, deadline: &Deadline) -> Result<(), Error> {
    loop {
        match read_line(reply, deadline)?.as_deref() {
            Some(b"packfile\n" | b"packfile") => return Ok(()),
            Some(b"shallow-info\n" | b"shallow-info") => read_boundary(reply, boundary, deadline)?,
            Some(_) => while read_line(reply, deadline)?.is_some() {},
            None => return Err(Error::Protocol { detail: "a reply without objects".into() }),
        }
    }
}

fn read_boundary(reply: &mut Reply, boundary: &mut BTreeSet<Oid>, deadline: &Deadline) -> Result<(), Error> {
    while let Some(line) = read_line(reply, deadline)? {
        let line = plain(&line);
        let bad = || Error::Protocol { detail: line.clone() };
        let (word, id) = line.split_once(' ').ok_or_else(bad)?;
        let id = Oid::from_str(id).map_err(|_| bad())?;
        match word {
            "shallow" => boundary.insert(id),
            "unshallow" => boundary.remove(&id),
            _ => return Err(bad()),
        };
    }
    Ok(())
}

/// Skips the acknowledgements and returns the first other line. There may be several, because the server may know
/// more than one of the named commits.
fn skip_acknowledgements(reply: &mut Reply, deadline: &Deadline) -> Result<Vec<u8>, Error> {
    loop {
        let line = read_line(reply, deadline)?.unwrap_or_default();
        if !line.starts_with(b"ACK ") && !line.starts_with(b"NAK") {
            return Ok(line);
        }
    }
}

/// Returns the next line, or `None` at the end of a section.
fn read_line(reply: &mut Reply, deadline: &Deadline) -> Result<Option<Vec<u8>>, Error> {
    match packet::read(reply).map_err(|error| deadline.explain(&error))? {
        Packet::Flush | Packet::Delimiter => Ok(None),
        Packet::Line(line) => match line.strip_prefix(b"ERR ") {
            Some(complaint) => Err(Error::Remote { detail: plain(complaint) }),
            None => Ok(Some(line)),
        },
    }
}

/// Writes the objects into the clone. The deadline moves on with each packet, so only a pause ends a long reply.
fn store(repository: &Repository, mut data: SideBand<Reply>, deadline: &Deadline) -> Result<(), Error> {
    let odb = repository.odb()?;
    let mut pack = odb.packwriter()?;
    let (start, mut log_after) = (Instant::now(), LOG_AFTER);
    let mut received = 0;
    while let Some(bytes) = data.packet().map_err(|error| deadline.explain(&error))? {
        received += bytes.len() as u64;
        if received > PACK_BYTES_MAX {
            let what = "the size of the reply in bytes".into();
            return Err(Error::Limit { what, limit: PACK_BYTES_MAX });
        }
        // The error of the writer has no reason, but libgit2 keeps one.
        pack.write_all(bytes).map_err(|_| unwritten(repository.path(), &git2::Error::last_error(-1)))?;
        deadline.renew();
        let elapsed = start.elapsed();
        if elapsed > log_after {
            log_after *= 2;
            tracing::info!(
                megabytes = received >> 20,
                seconds = elapsed.as_secs(),
                "still fetching from the repository"
            );
        }
    }
    pack.commit()?;
    Ok(())
}

/// Tells a fault of the local disk from a reply that is no valid pack.
fn unwritten(clone: &Path, error: &git2::Error) -> Error {
    let detail = error.message().to_owned();
    match error.class() {
        ErrorClass::Os => Error::Disk { path: clone.to_owned(), source: io::Error::other(detail) },
        _ => Error::Protocol { detail },
    }
}

#[cfg(test)]
mod tests {
    use git2::ErrorCode;

    use super::*;

    #[test]
    fn a_full_disk_is_no_fault_of_the_server() {
        let told =
            |class| unwritten(Path::new("clone"), &git2::Error::new(ErrorCode::GenericError, class, "why"));
        assert!(matches!(told(ErrorClass::Os), Error::Disk { .. }));
        assert!(matches!(told(ErrorClass::Indexer), Error::Protocol { .. }));
    }
}
