// The commands, queries, outcomes and stored records of the registry of applications, and their encodings. Pure.
//
// The encodings are released: nodes of different versions exchange them, and replay them from one log. Decoders accept
// a term of any shape. A field that is missing or has another type reads as 0 or as empty, unless it says otherwise.
#pragma once

#include <variant>

#include "engine/base/id.h"
#include "engine/base/result.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications {

/// What the registry stores about one application. It is also the outcome of most commands.
struct Record {
  /// The numbers are stored.
  enum class Wish : uint8_t { run = 0, stop = 1, failed = 2 };

  std::string name{};
  std::string user{};                // whose permissions the code has; empty without logins
  Wish wish = Wish::run;             // whether the application should run
  std::string error{};               // why the application has failed, or was restarted lately
  std::vector<uint64_t> versions{};  // whose releases are stored; the last is the present version
  uint64_t newest = 0;               // the highest version ever deployed, so that no number is used twice
  NodeId holder{};                   // the only node that may run the application; 0: none
  NodeId target{};                   // the node that a pending move goes to; 0: none
  NodeId home{};                     // the node that the application returns to when that node is up; 0: none
  /// The log index of the latest assignment, claim or release. Requests of another epoch are rejected.
  uint64_t epoch = 0;
  uint64_t ready = 0;        // the version that has started in this epoch; 0: none
  uint64_t state_bytes = 0;  // the size of the state's keys and values
  uint64_t state_keys = 0;   // the number of the state's keys
  int64_t port = 0;          // the HTTP port of the present version; 0: none
  /// Names the records of its objects, from the first version that has objects on; 0: it has had none.
  uint64_t objects_id = 0;

  uint64_t version() const { return versions.empty() ? 0 : versions.back(); }
  /// Whether the holder must stop the application and release it.
  bool must_leave() const { return wish != Wish::run || (target && target != holder); }

  Term to_term() const;
  static Record from(const Term& term);
  /// As it is stored.
  Bytes encode() const;
  /// Errors of all decoders in this file: corrupt, too_large, unsupported (a later format).
  static Result<Record> decode(BytesView stored);
};

/// One version of an application, stored as it was deployed. Replicas do not validate it: Release::from does.
struct StoredRelease {
  Term map{};

  /// 0 if the release has none.
  int64_t port() const;
  /// Whether the node of the deployment becomes the application's home.
  bool moves_back() const;

  Bytes encode() const;
  static Result<StoredRelease> decode(BytesView stored);
};

/// Stored for each node that has had a lease.
struct RenewalCount {
  uint64_t count = 0;  // of the node's renewals, claims and assignments

  Bytes encode() const;
  static Result<RenewalCount> decode(BytesView stored);
};

/// The keys of the registry's map.
namespace registry_key {

struct Range {
  Bytes from, to;  // `to` is excluded
};

/// Holds a Record.
Bytes record(const std::string& name);
Range records();
/// Holds a RenewalCount.
Bytes renewals(NodeId node);
/// Holds a StoredRelease.
Bytes release(const std::string& name, uint64_t version);
Range releases(const std::string& name);
/// Holds a value of an application's state, as it was written. It is states(name).from followed by `key`.
Bytes state(const std::string& name, BytesView key);
Range states(const std::string& name);
/// Holds nothing. It is dropped_objects().from followed by the Record::objects_id of a removed application, in decimal.
Bytes dropped(uint64_t objects_id);
Range dropped_objects();

}  // namespace registry_key

/// In commands and queries, `name` is the application's. The outcome of a command is the application's Record after the
/// change, unless the command says otherwise.
namespace command {

/// Adds a version, and creates the application if it is new.
struct Deploy {
  std::string name{};
  std::string user{};  // becomes Record::user
  StoredRelease release{};
  NodeId node{};            // where the application should run; 0: anywhere
  uint64_t objects_id = 0;  // random, for a release with objects; it counts only if the record has none
};

/// Drops the present version, and runs the one before it.
struct RollBack {
  std::string name{};
  std::string user{};  // becomes Record::user
};

struct Start {
  std::string name{};
  std::string user{};  // who asked; the registry ignores it
};

struct Stop {
  std::string name{};
  std::string user{};  // who asked; the registry ignores it
};

/// Deletes a stopped application with its releases and its state. Outcome: its last Record.
struct Remove {
  std::string name{};
  std::string user{};  // who asked; the registry ignores it
};

struct Move {
  std::string name{};
  std::string user{};  // who asked; the registry ignores it
  NodeId target{};
  bool keeps_home = false;  // otherwise the target replaces the home of an application that has one
};

/// The leader gives the application to a node. It fails if the epoch or the count has changed since the leader saw it.
struct Assign {
  std::string name{};
  NodeId node{};  // the new holder
  uint64_t epoch = 0;
  std::optional<uint64_t> renewals{};  // the RenewalCount of the present holder; a missing count matches none
};

/// Extends a node's lease on all applications that the node holds. Outcome: Renewal.
struct Renew {
  NodeId node{};
};

/// The holder begins a new epoch before it starts an instance.
struct Claim {
  std::string name{};
  NodeId node{};  // the sender
};

/// The holder reports that a version has started.
struct Ready {
  std::string name{};
  uint64_t epoch = 0;  // of the sender's instance
  uint64_t version = 0;
};

/// The holder has stopped its instance, and gives the application up.
struct Release {
  std::string name{};
  uint64_t epoch = 0;  // of the sender's instance
  // Only entries of earlier releases have these.
  std::string failure{};                     // why the application has failed for good; empty if it has not
  std::optional<uint64_t> failed_version{};  // the failure counts only if this is the present version
};

/// The holder reports why it restarts the application or a process of it, or that this has not recurred.
struct Trouble {
  std::string name{};
  uint64_t epoch = 0;      // of the sender's latest instance
  uint64_t version = 0;    // the report counts only if this is the present version
  std::string error{};     // becomes Record::error
  bool has_ended = false;  // the instance does not run
};

/// All groups have dropped the objects of a removed application. Outcome: an empty Record.
struct Forget {
  uint64_t objects_id = 0;
};

/// Changes the application's state atomically. Outcome: the empty list.
struct Write {
  struct Change {
    Bytes key{};
    std::optional<Bytes> value{};  // an encoded term; none deletes the key
  };

  std::string name{};
  uint64_t epoch = 0;             // of the sender's instance
  std::vector<Change> changes{};  // each key at most once
};

/// A command of a kind that this version lacks. It is decoded and rejected, and must not be encoded.
struct Unknown {
  std::string name{};
};

}  // namespace command

namespace query {

/// Outcome: RecordList.
struct List {};

/// Outcome: Record.
struct Find {
  std::string name{};
};

/// Outcome: StoredRelease::map.
struct Code {
  std::string name{};
  uint64_t version = 0;
};

/// Outcome: StateValue.
struct Read {
  std::string name{};
  uint64_t epoch = 0;  // of the sender's instance
  Bytes key{};
};

/// Outcome: StateKeys.
struct Keys {
  std::string name{};
  uint64_t epoch = 0;  // of the sender's instance
  Bytes prefix{};      // of the listed keys
  Term after{};        // as the application gave it: a binary lists only later keys, any other term is ignored
};

/// For people, whether the application runs or not. Outcome: StateEntries.
struct Entries {
  std::string name{};
  Bytes prefix{};  // of the listed keys
  Term after{};    // as in Keys
};

/// A query of a kind that this version lacks. It is decoded and rejected, and must not be encoded.
struct Unknown {
  std::string name{};
  uint64_t epoch = 0;
};

}  // namespace query

using Command = std::variant<command::Deploy, command::RollBack, command::Start, command::Stop, command::Remove,
                             command::Move, command::Assign, command::Renew, command::Claim, command::Ready,
                             command::Release, command::Write, command::Trouble, command::Forget, command::Unknown>;
using Query =
    std::variant<query::List, query::Find, query::Code, query::Read, query::Keys, query::Entries, query::Unknown>;

Bytes encode_command(const Command& command);
Result<Command> decode_command(BytesView bytes);
Bytes encode_query(const Query& query);
Result<Query> decode_query(BytesView bytes);
/// The name of the command's application; empty for a renewal.
std::string name_in(const Command& command);

// An outcome travels as its term in Erlang's external format.

struct Renewal {
  /// An application that the node holds, with the fields of its Record.
  struct Lease {
    std::string name{};
    uint64_t epoch = 0;
    uint64_t version = 0;
    bool must_leave = false;
  };

  uint64_t index = 0;  // of the command in the log; it orders outcomes that arrive out of order
  std::vector<Lease> leases{};

  Term to_term() const;
  static Renewal from(const Term& term);
};

struct RecordList {
  std::vector<Record> records{};  // sorted by name

  Term to_term() const;
  static RecordList from(const Term& term);
};

struct StateValue {
  std::optional<Bytes> encoded{};  // as it was written; none if the state lacks the key

  Term to_term() const;
  static StateValue from(const Term& term);
};

struct StateKeys {
  std::vector<Bytes> keys{};  // sorted; at most Registry::listed_keys_max

  Term to_term() const;
  static StateKeys from(const Term& term);
};

struct StateEntries {
  /// Keys with their values as they were written: sorted, about a MiB; none after the last.
  std::vector<std::pair<Bytes, Bytes>> entries{};

  Term to_term() const;
  static StateEntries from(const Term& term);
};

/// The outcome of the RPC method::inspect, which each node answers for itself.
struct Inspection {
  std::vector<Term> lines{};    // of the node's journal, each a map as the route `inspect` shows it
  Term instance = Term::nil();  // Instance::inspect(); nil if the application does not run on the node

  Term to_term() const;
  static Inspection from(const Term& term);
};

}  // namespace asterism::applications
