#include "services/files/cli/buckets.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"
#include "services/files/cli/operands.h"

namespace asterism {

namespace {

namespace json = boost::json;

struct BucketOptions {
  std::string data = default_data_folder;
  std::string name, directory, user;
  uint64_t seconds = 3600;
  bool put = false, flat = false, convert = false, json = false;
};

/// Prints the answer, or what `words` makes of it.
Status ask_files(const BucketOptions& options, RouteCall call, std::string (*words)(const json::object&)) {
  RealCore core;
  TRY(RouteClient routes, RouteClient::open(core, options.data, {.absent = "the nodes serve no files"}));
  const auto ask = [&]() -> Task<Status> {
    CO_TRY(const json::object answer, co_await routes.call(std::move(call)));
    print_line(options.json ? json::serialize(answer) : words(answer));
    co_return Status();
  };
  return run_task(core, ask()).value_or(Status());
}

Task<Status> await_conversion(RouteClient& routes, const BucketOptions& options, std::string name) {
  constexpr Duration look_every = 200ms;
  const RouteCall call{.path = "/files/convert", .body = {{"name", name}}, .repeatable = true, .patience = 60s};
  ProgressBar bar(!options.json);
  if (!options.json && !bar.shown()) print_line(fmt::format("waiting until the objects of s3://{} have moved", name));
  while (true) {
    CO_TRY(const json::object answer, co_await routes.call(call));
    if (answer.contains("done") && answer.at("done") == true) break;
    bar.show(-1, fmt::format("{} objects with {} have moved",
                             with_commas(static_cast<uint64_t>(integer_member(answer, "objects"))),
                             byte_words(static_cast<uint64_t>(integer_member(answer, "bytes")))));
    co_await sleep_for(look_every);
  }
  bar.clear();
  print_line(options.json ? json::serialize(json::object{{"bucket", name}, {"flat", true}})
                          : fmt::format("s3://{} is a flat bucket now", name));
  co_return Status();
}

Status convert_to_flat(const BucketOptions& options, std::string name) {
  RealCore core;
  TRY(RouteClient routes, RouteClient::open(core, options.data, {.absent = "the nodes serve no files"}));
  return run_task(core, await_conversion(routes, options, std::move(name))).value_or(Status());
}

Status create_bucket(const BucketOptions& options) {
  std::string name = options.name.starts_with("s3://") ? options.name.substr(5) : options.name;
  std::string directory = options.directory;
  for (std::string* text : {&name, &directory})
    while (text->size() > 1 && text->ends_with('/')) text->pop_back();
  if (options.convert) return convert_to_flat(options, std::move(name));
  json::object body{{"name", name}, {"directory", directory}, {"owner", options.user}};
  if (options.flat) body["flat"] = true;
  return ask_files(options, {.path = "/files/bucket", .body = body}, [](const json::object& answer) {
    return fmt::format("s3://{} is a {}bucket now", text_member(answer, "bucket"),
                       answer.contains("flat") ? "flat " : "");
  });
}

Status print_key_of_role(const BucketOptions& options) {
  const RouteCall call{.path = "/files/access-key", .body = {{"role", options.name}}, .repeatable = true};
  return ask_files(options, call, [](const json::object& key) {
    return fmt::format("export AWS_ACCESS_KEY_ID={}\nexport AWS_SECRET_ACCESS_KEY={}", text_member(key, "AccessKeyId"),
                       text_member(key, "SecretAccessKey"));
  });
}

Status print_presigned(const BucketOptions& options) {
  const std::optional<FileUrl> url = parse_file_url(options.name);
  if (!url || !url->names_bucket() || url->path.size() < 2)
    return fail(ErrorCode::invalid_argument, "name an object: s3://BUCKET/KEY");
  const json::object body{{"path", fmt::format("{}{}", url->authority, url->path)},
                          {"role", options.user},
                          {"seconds", options.seconds},
                          {"put", options.put}};
  return ask_files(options, {.path = "/files/presign", .body = body, .repeatable = true},
                   [](const json::object& answer) { return text_member(answer, "url"); });
}

}  // namespace

void add_bucket_commands(CLI::App& fs, Chosen& chosen) {
  const auto options = std::make_shared<BucketOptions>();
  const auto add = [&](const char* name, const char* help, Status (*run)(const BucketOptions&)) {
    CLI::App* command = fs.add_subcommand(name, help);
    add_data_option(*command, options->data);
    command->add_flag("--json", options->json, "Print lines of JSON");
    when_chosen(*command, chosen, [options, run] { return run(*options); });
    return command;
  };
  CLI::App* creating = add("bucket", "Create a bucket of S3, or declare a directory one", create_bucket);
  creating->add_option("name", options->name, "Of the bucket")->required();
  CLI::Option* directory = creating->add_option("directory", options->directory,
                                                "One that exists, from / on; else /buckets/NAME is created");
  CLI::Option* owner = creating->add_option("--user", options->user, "Its owner");
  creating
      ->add_flag(
          "--flat", options->flat,
          "Hash its keys over many groups: it takes any key, versions and locks, and other protocols only read it")
      ->excludes(directory);
  creating
      ->add_flag("--convert", options->convert, "Make a bucket that exists flat while it serves; there is no way back")
      ->excludes(directory)
      ->excludes(owner);
  add("access-key", "Print the access key with which a role signs requests to S3", print_key_of_role)
      ->add_option("role", options->name, "Else the one that has logged in");
  CLI::App* signing =
      add("presign", "Print an address at which anybody can get an object for a while", print_presigned);
  signing->add_option("object", options->name, "s3://BUCKET/KEY")->required();
  signing->add_option("--expires-in", options->seconds, "Seconds, a week at most")->capture_default_str();
  signing->add_flag("--put", options->put, "An address to upload the object to");
  signing->add_option("--user", options->user, "With logins, the role that signs it");
}

}  // namespace asterism
