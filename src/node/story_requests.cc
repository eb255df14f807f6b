#include "node/story_requests.h"

#include "engine/base/parse_as.h"
#include "engine/runtime/programs.h"
#include "front/service/json_router.h"

namespace asterism {
namespace {

constexpr ProgramLimits story_limits{.run_time = 45s, .output_bytes = 1 << 20};
constexpr int usage_error = 2;

/// 1 where none is given.
std::optional<uint32_t> story_seed(const HttpRequest& request) {
  const std::string* given = request.parameter("seed");
  if (given == nullptr) return 1;
  return parse_as<uint32_t>(*given);
}

bool is_list_of_knobs(std::string_view text) {
  constexpr size_t bytes_max = 256;
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  return text.size() <= bytes_max && std::ranges::all_of(text, is_visible);
}

/// A story that fails is a story too. Its one line on standard error fits into the pipe.
/// Errors: invalid_argument for knobs that the story does not have.
Task<Result<Bytes>> read_story(Program& program) {
  Bytes story;
  while (true) {
    CO_TRY(const Bytes more, co_await read(program, ProgramOutput::standard));
    if (more.empty()) break;
    story += more;
  }
  CO_TRY(const ProgramEnd end, co_await wait(program));
  if (end.exceeded != ProgramLimit::none)
    co_return fail(ErrorCode::timeout, "it has passed its limit of time or output");
  if (end.code == usage_error) {
    CO_TRY(const Bytes said, co_await read(program, ProgramOutput::error));
    co_return fail(ErrorCode::invalid_argument, "{}", said.substr(0, said.find('\n')));
  }
  if (!end.code || story.empty()) co_return fail(ErrorCode::internal, "its process has ended without a story");
  co_return story;
}

}  // namespace

HttpResponse StoryRequests::list() const {
  return HttpResponse::json(200, environment_ != nullptr ? environment_->stories() : "[]");
}

Task<HttpResponse> StoryRequests::run(HttpRequest request) {
  if (!is_same_origin(request)) co_return json_error(403, "only pages of this node may do this");
  const std::string name = request.path.substr(sizeof "/stories");
  if (environment_ == nullptr || !environment_->has_story(name)) co_return json_error(404, "there is no such story");
  const std::optional<uint32_t> seed = story_seed(request);
  if (!seed) co_return json_error(400, fmt::format("the seed must be a number from 0 to {}", UINT32_MAX));
  const std::string* knobs = request.parameter("set");
  if (knobs != nullptr && !is_list_of_knobs(*knobs))
    co_return json_error(400, "set takes KNOB=VALUE, with commas between several, in 256 bytes");
  if (programs_ == nullptr) co_return json_error(503, "this node starts no processes");
  if (!running_.expired()) co_return json_error(429, "another story is being simulated: try again in a moment");

  ProgramOptions options{
      .arguments = {"/proc/self/exe", "sim", "--story", name, "--seed", std::to_string(*seed), "--recording"},
      .limits = story_limits};
  if (knobs != nullptr && !knobs->empty()) options.arguments.push_back("--set=" + *knobs);
  auto started = programs_->start(options);
  if (!started) co_return json_error(503, "the simulation cannot start: " + started.error().message);
  // The child is killed if this request is destroyed.
  const std::shared_ptr<Program> program = std::move(*started);
  running_ = program;
  Result<Bytes> story = co_await read_story(*program);
  if (!story && story.error().code == ErrorCode::invalid_argument) co_return json_error(400, story.error().message);
  if (!story) co_return json_error(503, "the simulation has failed: " + story.error().message);
  co_return HttpResponse::json(200, std::move(*story));
}

}  // namespace asterism
