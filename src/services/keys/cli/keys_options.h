// The options of `asterism keys`, and what each of its forms runs.
#pragma once

#include "front/command/cluster_folder.h"
#include "services/keys/cli/keys_client.h"

namespace asterism {

struct KeysOptions {
  std::string data = default_data_folder;
  bool json = false, cluster = false;
  std::optional<uint64_t> database;
  KeysCommand command;                 // empty: the prompt, or standard input
  std::string pattern = "*", type;     // of scan
  std::string source;                  // of import
  std::string unusable;                // of import: "skip", "refuse", or empty for the default
  bool replace = false;                // of import
  std::string file;                    // of export; or the URL of a server
  bool into_cluster = false;           // of export
  bool follow = false, flush = false;  // of both
};

// The client runs on the core, and is set to the keyspace that the options name.

Status run_keys_commands(const KeysOptions& options, RealCore& core, KeysClient& client);
Status scan_keys(const KeysOptions& options, RealCore& core, KeysClient& client);
Status show_keys_status(const KeysOptions& options, RealCore& core, KeysClient& client);
Status export_keys(const KeysOptions& options, RealCore& core, KeysClient& client);
/// Into a running Redis, or the sharded keyspace.
Status export_to_server(const KeysOptions& options, RealCore& core, KeysClient& client);
Status import_znodes(const KeysOptions& options, RealCore& core, KeysClient& client);
Status import_keys(const KeysOptions& options, RealCore& core, KeysClient& client);

}  // namespace asterism
