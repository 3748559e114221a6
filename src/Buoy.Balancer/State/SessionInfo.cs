using System.Net;

namespace Buoy.Balancer.State;

/// <summary>A stream that a shard works on, for <c>show sess</c>. Times are in ms, and -1 means none.</summary>
/// <param name="Id">Identifies the stream as long as it lives. It is never 0.</param>
/// <param name="Backend">The index of its backend, or -1 if it has none yet.</param>
/// <param name="Server">The index of its server, or -1 if it has none.</param>
/// <param name="Source">The client's address, or null on a Unix socket.</param>
/// <param name="Local">The address that the client connected to, or null on a Unix socket.</param>
/// <param name="ServerLocal">The local address of the connection to the server, or null if there is none.</param>
/// <param name="State">The engine's name for the state, such as Queued, Connecting or Joined.</param>
/// <param name="Age">The time since the client connected.</param>
/// <param name="Expires">The time until the stream times out.</param>
/// <param name="Idle">The times since the client's and since the server's last traffic.</param>
public readonly record struct SessionInfo(
    long Id, int Frontend, int Bind, int Backend, int Server, IPEndPoint? Source, IPEndPoint? Local,
    IPEndPoint? ServerLocal, string State, long Age, long Expires, (long Client, long Server) Idle, int Fd,
    int ServerFd,
    int Retries, long BytesIn, long BytesOut);
