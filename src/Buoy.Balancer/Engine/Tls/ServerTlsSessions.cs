using Buoy.Tls;

namespace Buoy.Balancer.Engine.Tls;

/// <summary>
/// The newest TLS session with each server, by the name that was asked for, for all shards. A session stands for the
/// certificates that were shown and trusted then, so it is resumed only with the same context. The lock is taken only
/// around a handshake and a close.
/// </summary>
internal sealed class ServerTlsSessions : IDisposable
{
    /// <summary>Names are the clients': there may be any number.</summary>
    private const int MaxSessions = 10_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<Key, TlsSession> _sessions = [];

    public readonly record struct Key(int Server, string? Name, TlsClientContext Context);

    /// <summary>A copy that the caller disposes; null if there is none.</summary>
    public TlsSession? Find(Key key)
    {
        lock (_lock)
        {
            return _sessions.GetValueOrDefault(key)?.Copy();
        }
    }

    /// <summary>Takes a session over.</summary>
    public void Keep(Key key, TlsSession session)
    {
        lock (_lock)
        {
            if (_sessions.Remove(key, out var before))
            {
                before.Dispose();
            }
            else if (_sessions.Count >= MaxSessions)
            {
                Forget();
            }

            _sessions[key] = session;
        }
    }

    /// <summary>Some servers abort a handshake that resumes. They would never leave a newer session.</summary>
    public void Remove(Key key)
    {
        lock (_lock)
        {
            if (_sessions.Remove(key, out var session))
            {
                session.Dispose();
            }
        }
    }

    public void Dispose() => Forget();

    private void Forget()
    {
        foreach (var session in _sessions.Values)
        {
            session.Dispose();
        }

        _sessions.Clear();
    }
}
