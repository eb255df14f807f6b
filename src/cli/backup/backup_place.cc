#include "cli/backup/backup_place.h"

#include <CLI/CLI.hpp>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "node/backup_schedule.h"

namespace asterism {
namespace {

constexpr const char* default_s3_region = "us-east-1";

/// The option, or else the first of the variables that is not empty.
std::string option_or_variable(const std::string& option, std::initializer_list<const char*> variables) {
  std::string value = option;
  for (const char* variable : variables)
    if (value.empty()) value = environment(variable).value_or("");
  return value;
}

Result<S3Access> find_s3_access(const PlaceOptions& options) {
  S3Access access{.endpoint = option_or_variable(options.endpoint, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}),
                  .region = option_or_variable(options.region, {"AWS_REGION", "AWS_DEFAULT_REGION"}),
                  .authority = option_or_variable(options.authority, {"AWS_CA_BUNDLE"}),
                  .access_key = environment("AWS_ACCESS_KEY_ID").value_or(""),
                  .secret_key = environment("AWS_SECRET_ACCESS_KEY").value_or(""),
                  .session_token = environment("AWS_SESSION_TOKEN").value_or("")};
  if (access.access_key.empty() || access.secret_key.empty())
    return fail(ErrorCode::invalid_argument,
                "a bucket needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (access.region.empty()) access.region = default_s3_region;
  if (percent_encode(access.region) != access.region)
    return fail(ErrorCode::invalid_argument, "a region of S3 is written like {}", default_s3_region);
  if (access.endpoint.empty()) access.endpoint = fmt::format("https://s3.{}.amazonaws.com", access.region);
  return access;
}

Result<std::optional<BackupKey>> find_backup_key(const std::string& file) {
  std::optional<std::string> text = environment(backup_key_variable);
  if (!file.empty()) {
    const Result<Bytes> content = read_file(file);
    if (!content) return fail(ErrorCode::invalid_argument, "the key cannot be read: {}", content.error().message);
    text = *content;
  }
  // An empty variable is an error too: a script that failed to fetch its key must not write a plain backup.
  if (!text) return std::nullopt;
  const Result<BackupKey> key = BackupKey::parse(*text);
  if (!key) return fail(key.error().code, "{}: {}", file.empty() ? backup_key_variable : file, key.error().message);
  return std::optional(*key);
}

}  // namespace

void add_place_options(CLI::App& command, PlaceOptions& options) {
  command
      .add_option("--key-file", options.key_file,
                  "The backups are encrypted with this key, from: openssl rand -hex 32 (ASTERISM_BACKUP_KEY)")
      ->check([](const std::string& file) { return file.empty() ? "the name is empty" : std::string(); })
      ->type_name("FILE");
  constexpr const char* group = "A bucket (with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY)";
  command.add_option("--s3-endpoint", options.endpoint, "The server, if it is not Amazon's (AWS_ENDPOINT_URL)")
      ->type_name("URL")
      ->group(group);
  command.add_option("--s3-region", options.region, "The region, if it is not us-east-1 (AWS_REGION)")->group(group);
  command.add_option("--s3-ca", options.authority, "PEM file: the authority of the server (AWS_CA_BUNDLE)")
      ->type_name("FILE")
      ->group(group);
}

Result<BackupPlace> BackupPlace::find(std::string path, const PlaceOptions& options) {
  BackupPlace place{.path = std::move(path)};
  TRY(place.key, find_backup_key(options.key_file));
  if (is_bucket_url(place.path)) {
    TRY(place.s3, find_s3_access(options));
  } else if (!options.endpoint.empty() || !options.region.empty() || !options.authority.empty()) {
    return fail(ErrorCode::invalid_argument, "the options of S3 are for a bucket: write it as s3://BUCKET/PREFIX");
  }
  return place;
}

std::map<std::string, std::string> BackupPlace::variables() const {
  std::map<std::string, std::string> all{{"AWS_ENDPOINT_URL", s3.endpoint},
                                         {"AWS_REGION", s3.region},
                                         {"AWS_CA_BUNDLE", s3.authority},
                                         {"AWS_ACCESS_KEY_ID", s3.access_key},
                                         {"AWS_SECRET_ACCESS_KEY", s3.secret_key},
                                         {"AWS_SESSION_TOKEN", s3.session_token},
                                         {backup_key_variable, key ? key->text() : ""}};
  std::erase_if(all, [](const auto& each) { return each.second.empty(); });
  return all;
}

Result<std::unique_ptr<BackupStore>> BackupPlace::open_store() const {
  if (is_bucket_url(path)) return make_bucket_store(path, s3);
  return make_local_store(path);
}

}  // namespace asterism
