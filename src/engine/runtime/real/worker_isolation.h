// Isolation of users' programs: another user, namespaces (namespaces(7)) and cgroups of version 1 or 2 (cgroups(7)).
#pragma once

#include "engine/ports/programs.h"

namespace asterism::worker_link {

/// Tried out at the first call.
Isolation machine_isolation();
/// Removes the empty cgroups that this process made, and those of processes that have ended. Does nothing before the
/// first call of machine_isolation().
void remove_abandoned_cgroups();

/// The cgroups and the directory of one isolated program. Destroy it when the program's processes are gone.
///
/// Of the options' `files`, folders and files of more than a MiB are not copied, but mounted read-only, or linked where
/// the machine allows no mounts. A `directory` other than "/" is given to the program, and is not removed.
class Enclosure {
 public:
  /// The options must outlive it.
  explicit Enclosure(const ProgramOptions& options) : options_(options) {}
  Enclosure(const Enclosure&) = delete;
  ~Enclosure();

  /// Errors: io, no_space.
  Status prepare();
  /// As fork(2). The child is the first process of new namespaces, where the machine allows them.
  int fork();
  /// Called in that child. Returns in the process that is to become the program; false with errno set.
  bool enter();
  /// The program's wait status, where the child was only its parent and saw it end.
  std::optional<int> program_status() const;
  /// A limit of the cgroups that the program ran into.
  ProgramLimit exceeded() const;

 private:
  bool make_mounts();
  bool has_own_directory() const { return options_.directory != "/"; }
  bool enter_directory(int own_directory);
  bool share_files(std::vector<int>& sources);
  bool fill_directory(const std::vector<int>& sources);
  [[noreturn]] void watch_program(int pid);

  const ProgramOptions& options_;
  std::vector<std::string> cgroups_;
  std::string directory_;
  int* status_ = nullptr;  // shared with the child
};

}  // namespace asterism::worker_link
