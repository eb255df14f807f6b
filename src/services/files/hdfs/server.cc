#include "services/files/hdfs/server.h"

#include "engine/base/hash.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/access/over_limit.h"
#include "front/clients/pipeline.h"
#include "front/clients/stream_tasks.h"
#include "services/files/hdfs/block_transfer.h"

namespace asterism::hdfs {

namespace {

constexpr size_t read_bytes = 256 << 10;
constexpr const char* data_port = "hdfs_data";

/// In all paths and names of a request.
template <class Request>
void show_colons_in(Request& request) {
  const auto show = [](std::string* path) { *path = show_colons(*path); };
  if constexpr (requires { request.path(); }) show(request.mutable_path());
  if constexpr (requires { request.start_after(); }) show(request.mutable_start_after());
  if constexpr (requires { request.from(); }) {
    show(request.mutable_from());
    show(request.mutable_to());
  }
  if constexpr (requires { request.sources(); }) {
    show(request.mutable_target());
    for (std::string& source : *request.mutable_sources()) show(&source);
  }
}

}  // namespace

/// Has a call that a client sends again take effect once, for the methods of HDFS's retry cache.
static void name_request(const RpcCall& call, FileUser& user) {
  constexpr size_t client_id_bytes = 16;
  constexpr std::string_view at_most_once[] = {"append", "concat",  "create",   "delete",  "removeXAttr",
                                               "rename", "rename2", "setXAttr", "truncate"};
  if (call.client_id.size() != client_id_bytes || std::ranges::count(at_most_once, call.method) == 0) return;
  // With the user's name in it, nobody gets the result of another user's call.
  const uint64_t of_caller = xxh3(fmt::format("{} {} {}", call.id, call.method, user.name), xxh3(call.client_id));
  user.request = xxh3(call.request, of_caller);
  if (call.retries) user.attempt = *call.retries > 0 ? FileUser::Attempt::later : FileUser::Attempt::first;
}

/// Calls of one connection run side by side, and are answered as they are done.
class Server::CallConnection {
 public:
  CallConnection(Server& server, std::unique_ptr<Stream> stream)
      : server_(server),
        here_(server.data_address(server.context_.self)),
        protocol_(server.tokens_ != nullptr ? RpcConnection(*server.tokens_, server.make_nonce()) : RpcConnection()),
        pipeline_(server.context_.executor, std::move(stream), {.in_order = false, .requests_max = calls_max}) {
    // By the address by which the client came, unless people have named another one.
    const NodeInfo* self = server.context_.member.cluster.node(server.context_.self);
    if (self != nullptr && self->advertised.contains(data_port)) return;
    here_.ip = here_.host = pipeline_.stream().local_address().host;
    here_.port = server.data_port_;
  }

  Task<void> run() {
    Stream& stream = pipeline_.stream();
    while (!pipeline_.closed()) {
      const auto bytes = co_await read(stream, read_bytes);
      if (!bytes || bytes->empty()) break;
      std::vector<RpcCall> calls;
      const bool known = !protocol_.login().empty();
      const Status status = protocol_.receive(*bytes, calls, pipeline_.output());
      pipeline_.flush();
      if (!known && !protocol_.login().empty())
        (void)server_.context_.logins->note_login(protocol_.login(), stream.remote_address(), status);
      Executor& executor = server_.context_.executor;
      for (RpcCall& call : calls) {
        if (server_.tokens_ != nullptr && !server_.limits_.take(call.user, executor.now())) {
          // Nobody waits for the answers, and the calls would use up the role's limit.
          if (pipeline_.closed()) break;
          co_await wait_for_request_limit(server_.limits_, call.user, executor);
        }
        while (pipeline_.full()) co_await pipeline_.progress();
        Pipeline::Ticket ticket = pipeline_.admit(call.request.size());
        pipeline_.spawn(answer(std::move(call), std::move(ticket)));
      }
      if (!status) {
        server_.context_.log.warning("closed {}: {}", stream.remote_address().to_string(), status.error().message);
        break;
      }
      // The protocol answers some messages itself, without a call.
      while (pipeline_.full()) co_await pipeline_.progress();
    }
    co_await pipeline_.finish();
  }

 private:
  enum class Answered : uint8_t { well, with_error, unknown_method };

  Task<void> answer(RpcCall call, Pipeline::Ticket ticket) {
    const Instant begun = server_.context_.executor.now();
    const Answered answered = co_await answer_now(call);
    ticket.answered();
    const Duration took = server_.context_.executor.now() - begun;
    server_.context_.traffic.count(took, answered != Answered::well);
    server_.context_.executor.meter().note_request(call.method, took);
    if (answered != Answered::unknown_method) server_.call_times_[call.method].record(took);
  }

  Task<Answered> answer_now(const RpcCall& call) {
    auto decoded = decode_call(call.method, call.request);
    if (!decoded && decoded.error().code != ErrorCode::unsupported) {
      put_error(pipeline_.output(), call.id, decoded.error());
      co_return Answered::with_error;
    }
    std::optional<FileUser> user = server_.user_of(call);
    if (!user) {
      put_error(pipeline_.output(), call.id,
                {std::string(java::access_control), call.user + " may not log in any more"});
      co_return Answered::with_error;
    }
    user->from = pipeline_.stream().remote_address();
    name_request(call, *user);
    const Caller caller{*user, here_, server_.context_.clock.wall_now(), call.is_from_hadoop()};
    if (decoded && call.is_from_hadoop()) std::visit([](auto& known) { show_colons_in(known.request); }, **decoded);
    Answered answered = Answered::unknown_method;
    if (decoded)
      answered = co_await std::visit([&](const auto& known) { return serve(caller, call.id, known); }, **decoded);
    if (answered == Answered::unknown_method) put_unknown_method(pipeline_.output(), call);
    co_return answered;
  }

  template <class Call>
  Task<Answered> serve(const Caller& caller, int32_t id, const Call& call) {
    if constexpr (requires { server_.calls_.serve(caller, call); }) {
      const auto response = co_await server_.calls_.serve(caller, call);
      if (response)
        put_answer(pipeline_.output(), id, *response);
      else
        put_error(pipeline_.output(), id, response.error());
      co_return response ? Answered::well : Answered::with_error;
    } else {
      co_return Answered::unknown_method;
    }
  }

  Server& server_;
  DataAddress here_;
  RpcConnection protocol_;
  Pipeline pipeline_;
};

Server::Server(ServiceContext& context, Files& files, const Tokens* tokens)
    : context_(context),
      files_(files),
      tokens_(tokens),
      writes_(context.executor, context.random),
      calls_(context.self, context.member.cluster.ring().places(), files, writes_, tokens,
             [this](bool up) { return other_nodes(up); }),
      connections_(context.executor, context.plain_clients, connections_max) {}

Server::~Server() { stop(); }

DataAddress Server::data_address(NodeId node) const {
  const NodeInfo* info = context_.member.cluster.node(node);
  if (info == nullptr) return {};
  const Address address = info->client_address(data_port);
  return {.ip = address.host, .host = address.host, .port = address.port, .id = info->name};
}

std::string Server::make_nonce() {
  Bytes bytes;
  for (int i = 0; i < 2; ++i) ByteWriter(bytes).u64_be(context_.random.next());
  return to_hex(bytes);
}

std::optional<FileUser> Server::user_of(const RpcCall& call) const {
  if (tokens_ == nullptr) return FileUser::named(call.user);
  const Principal principal(context_.access, call.user);
  if (!principal.rights().login) return std::nullopt;
  return FileUser::of(principal);
}

std::map<NodeId, DataAddress> Server::other_nodes(bool up) const {
  std::map<NodeId, DataAddress> others;
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (id != context_.self && context_.member.liveness.up(id) == up && node.port(data_port) != 0)
      others[id] = data_address(id);
  return others;
}

Status Server::listen_for_calls(const Address& address) {
  return listen(address, [this](std::unique_ptr<Stream> stream) -> Task<void> {
    CallConnection connection(*this, std::move(stream));
    co_await connection.run();
  });
}

Status Server::listen_for_blocks(const Address& address) {
  data_port_ = address.port;
  return listen(address, [this](std::unique_ptr<Stream> stream) -> Task<void> {
    BlockTransfer transfer(files_, writes_, tokens_, context_.executor, context_.defects, std::move(stream),
                           [this](NodeId node) { return connect_for_blocks(node); });
    co_await transfer.run();
  });
}

Task<Result<std::unique_ptr<Stream>>> Server::connect_for_blocks(NodeId node) {
  constexpr Duration limit = 5s;
  if (node == context_.self) co_return nullptr;
  const NodeInfo* info = context_.member.cluster.node(node);
  if (info == nullptr || info->port(data_port) == 0)
    co_return fail(ErrorCode::not_found, "node {} serves no blocks", node);
  co_return co_await with_timeout(limit, connect_stream(context_.plain_clients, {info->host, info->port(data_port)}));
}

Status Server::listen(const Address& address, Connections::Serve serve) {
  TRY_STATUS(connections_.listen(address, std::move(serve)));
  context_.log.info("HDFS clients are served at {}", address.to_string());
  return {};
}

void Server::stop() {
  connections_.stop();
  writes_.clear();
}

void Server::report(MetricsPage& page) const {
  connections_.report(page, "hdfs", "HDFS");
  page.gauge("asterism_hdfs_files_written", "Files that HDFS clients are writing.",
             static_cast<double>(writes_.size()));
  for (const auto& [method, time] : call_times_)
    page.histogram("asterism_hdfs_call_seconds", "From the whole HDFS call to its answer, by method.", time,
                   {{"method", method}});
}

}  // namespace asterism::hdfs
