#include "services/jobs/cli/job_files.h"

#include <boost/json.hpp>
#include <filesystem>

#include "engine/base/base64.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/programs.h"
#include "front/command/last_name.h"
#include "front/command/output.h"
#include "front/command/printable.h"
#include "front/command/run_task.h"
#include "services/jobs/tasks/stored_files.h"
#include "services/jobs/tasks/stream.h"

namespace asterism {

static bool is_local_directory(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::is_directory(path, unknown);
}

JobFiles::JobFiles(RealCore& core, std::string data, std::string user)
    : core_(core), data_(std::move(data)), user_(std::move(user)), programs_(make_programs(core)) {}

JobFiles::~JobFiles() {
  if (temporary_folder_.empty()) return;
  if (const auto removed = run({"rm", "-rf", temporary_folder_}); !removed) print_error(removed.error().message);
}

Result<boost::json::object> JobFiles::request_for(std::vector<std::string> arguments) {
  const auto spec = jobs::parse_spec(arguments, user_);
  if (!spec) return fail(spec.error().code, "{}", printable(spec.error().message));
  std::vector<Bytes> contents(spec->files.size());
  jobs::ShippedContents shipped;
  std::vector<jobs::ShippedFile> uploads;
  for (size_t i = 0; i < contents.size(); ++i) {
    const jobs::ShippedFile& file = spec->files[i];
    shipped[file.name] = std::nullopt;
    if (!file.stored.empty()) continue;
    const bool is_plain = !file.archive && !is_local_directory(file.path);
    auto content = is_plain ? read_file(file.path, sent_bytes_max - sent_bytes_) : Bytes();
    if (!content && content.error().code != ErrorCode::too_large) return fail(content.error());
    if (!is_plain || !content) {
      uploads.push_back(file);
      continue;
    }
    contents[i] = std::move(*content);
    shipped[file.name] = contents[i];
    sent_bytes_ += contents[i].size();
  }
  for (const jobs::Command* command : {&spec->mapper, &spec->combiner, &spec->reducer})
    if (!command->empty()) TRY_STATUS(jobs::needed_program(*command, shipped));
  for (const jobs::ShippedFile& file : uploads) {
    const auto stored = upload(file);
    if (!stored) return fail(stored.error().code, "uploading {}: {}", file.path, stored.error().message);
    arguments.insert(arguments.end(), {"-uploaded", file.name + *stored});
  }
  boost::json::array files;
  for (const Bytes& content : contents) files.push_back(boost::json::object{{"content", to_base64(content)}});
  return boost::json::object{{"arguments", boost::json::array(arguments.begin(), arguments.end())},
                             {"files", std::move(files)}};
}

/// Returns the path in the cluster, which begins with a hash of the content.
Result<std::string> JobFiles::upload(jobs::ShippedFile file) {
  constexpr size_t hash_digits = 32;
  TRY(std::string local, absolute_path(file.path));
  std::string name = last_name(file.path);
  if (is_local_directory(local)) {
    // As an archive, it keeps its symbolic links and run bits.
    TRY(std::string packed, temporary_path());
    TRY_STATUS(run({"tar", "-cf", packed, "-C", local, "."}));
    local = std::move(packed);
    name = file.name + std::string(jobs::packed_directory_ending);
  } else if (name.ends_with(jobs::packed_directory_ending) && !file.archive) {
    name += ".file";
  }
  TRY(const Bytes hash, run({"sh", "-c", R"(sha256sum <"$0")", local}));
  std::string stored = fmt::format("/user/{}/.job-files/{}-{}", user_, hash.substr(0, hash_digits), name);
  TRY(FileTransfer * files, remote());
  TRY_STATUS(*run_task(core_, files->put_if_missing(local, stored)));
  return stored;
}

Status JobFiles::make_local(jobs::Spec& spec) {
  for (jobs::ShippedFile& file : spec.files) {
    if (file.stored.empty()) {
      TRY(file.path, absolute_path(file.path));
      if (!file.archive || is_local_directory(file.path)) continue;
    }
    TRY(const std::string path, temporary_path());
    if (file.archive) TRY_STATUS(make_folders(path));
    const std::string copy = file.archive ? fmt::format("{}/{}", path, jobs::archive_name) : path;
    if (file.stored.empty()) {
      TRY_STATUS(run({"cp", file.path, copy}));
    } else {
      TRY(FileTransfer * files, remote());
      TRY_STATUS(*run_task(core_, files->get(file.stored, copy)));
    }
    TRY_STATUS(run({"chmod", "-R", "755", path}));
    if (file.archive)
      TRY_STATUS(*run_task(core_, jobs::unpack_archive(*programs_, file, path, jobs::stored_bytes_max, "")));
    file.path = path;
  }
  return Status();
}

Result<std::string> JobFiles::temporary_path() {
  if (temporary_folder_.empty()) {
    TRY(const std::string parent, absolute_path(environment("TMPDIR").value_or("/tmp")));
    TRY(const Bytes line, run({"mktemp", "-d", "-p", parent}));
    temporary_folder_ = line.substr(0, line.size() - 1);
  }
  return fmt::format("{}/{}", temporary_folder_, ++temporary_paths_);
}

Result<Bytes> JobFiles::run(jobs::Command command) {
  return *run_task(core_, jobs::run_tool(*programs_, std::move(command)));
}

Result<FileTransfer*> JobFiles::remote() {
  if (!remote_) {
    TRY(remote_, command_neighbours().open_files(core_, data_, user_));
  }
  return remote_.get();
}

}  // namespace asterism
