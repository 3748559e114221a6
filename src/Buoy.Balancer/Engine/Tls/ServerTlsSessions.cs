using Buoy.Tls;

namespace Buoy.Balancer.Engine.Tls;

/// <summary>
/// The newest TLS session for each server and SNI name, shared by all shards. A session implies the certificates that
/// were presented and trusted when it was made, so it is resumed only with the same context. The lock is taken only
/// around a handshake and a close.
/// </summary>
internal sealed class ServerTlsSessions : IDisposable
{
    /// <summary>Limits the table, because SNI names come from clients and there may be any number of them.</summary>
    private const int MaxSessions = 10_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<Key, TlsSession> _sessions = [];

    public readonly record struct Key(int Server, string? Name, TlsClientContext Context);

    /// <summary>Returns a copy of the session, which the caller disposes, or null if there is none.</summary>
    public TlsSession? Find(Key key)
    {
        lock (_lock)
        {
            return _sessions.GetValueOrDefault(key)?.Copy();
        }
    }

    /// <summary>Stores a session and takes ownership of it.</summary>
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

    /// <summary>
    /// Drops a session. Some servers abort a handshake that resumes one, and so would never provide a newer session.
    /// </summary>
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
