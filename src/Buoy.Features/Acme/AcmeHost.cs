using System.Text;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;
using Buoy.Membership;
using Buoy.Tls.Sharing;

namespace Buoy.Features.Acme;

/// <summary>
/// Distributes a balancer's ACME accounts, orders and certificates to all nodes, and stores them in one file on each.
/// They are not in the CIB, which many users may read. The daemon connects to each balancer that offers a socket for
/// this, so it works with a chroot, and with a balancer that outlived a daemon.
/// </summary>
internal sealed class AcmeHost : IDaemonPart, IDisposable
{
    private const byte KindByte = (byte)RingMessageKind.Acme;

    private const int AgainMs = 5000;
    private readonly SharedSecrets _secrets = new();
    private readonly EventLoop _loop;
    private readonly IClusterEngine _engine;
    private readonly DaemonContext _daemon;
    private readonly Action<byte[]> _send;
    private readonly SecretLinks _balancers;
    private readonly string _file;
    private FileChanges? _watch;
    private Task _writing = Task.CompletedTask;
    private SharedSecret[]? _unwritten;
    private EventLoop.LoopTimer? _again;
    private bool _warned;

    public AcmeHost(DaemonContext daemon)
    {
        _loop = daemon.Loop;
        _engine = daemon.Engine;
        _daemon = daemon;
        _send = daemon.Send;
        _file = Path.Combine(daemon.StateDirectory, SharedSecrets.FileName);
        _balancers = new SecretLinks(_loop, secret => _loop.Contain(FaultReport.Acme, () =>
        {
            if (Take(secret))
            {
                Send(secret);
            }
        }));
        if (_secrets.Load(_file, DateTimeOffset.UtcNow) is { } problem)
        {
            Warn(problem);
            _loop.Faults?.Note(FaultReport.StoredFile, problem);
        }

        Listen();
    }

    public RingMessageKind? Kind => RingMessageKind.Acme;

    public string FaultName => FaultReport.Acme;

    public string MessageFaultName => FaultReport.Acme;

    /// <summary>
    /// Finds the balancers and connects to them. Call it again when the run directory has been recreated.
    /// </summary>
    public void Listen()
    {
        try
        {
            // A balancer reads it at its start, so that its first client gets the current certificate.
            string link = Path.Combine(_daemon.RunDirectory, SharedSecrets.FileName);
            if (link != _file)
            {
                File.Delete(link);
                File.CreateSymbolicLink(link, _file);
            }

            (_watch ??= new FileChanges(_loop, Connect)).Add(_daemon.RunDirectory);
            Array.ForEach(Directory.GetFiles(_daemon.RunDirectory), Connect);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            Warn($"this node's balancers cannot share certificates: {e.Message}");
        }
    }

    /// <summary>Sends all secrets again when a node joins, since it may have missed any of them.</summary>
    public void OnView(ClusterView view)
    {
        if (view.Members.Count > 1 && view.Came.Count > 0)
        {
            SendAll();
        }
    }

    /// <summary>Handles a secret that a member has sent.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (SharedSecret.Read(Encoding.ASCII.GetString(message[1..])) is { } secret)
        {
            _ = Take(secret);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _again?.Cancel();
        _watch?.Dispose();
        _balancers.Dispose();
        _writing.Wait();
    }

    private void Connect(string path)
    {
        if (!path.EndsWith(SharedSecrets.SocketEnd, StringComparison.Ordinal))
        {
            return;
        }

        int fd = ControlSocket.ConnectUnix(path);
        if (fd >= 0)
        {
            _balancers.Add(fd, _secrets.All);
        }
    }

    private void SendAll() => _secrets.All.ToList().ForEach(Send);

    private void Send(SharedSecret secret)
    {
        if (_engine.IsEncrypted)
        {
            _send([KindByte, .. Encoding.ASCII.GetBytes(secret.Line)]);
            return;
        }

        // Sending is retried, because a reload can turn on the ring's encryption.
        _again ??= _loop.Schedule(AgainMs, () =>
        {
            _again = null;
            _loop.Contain(FaultReport.Acme, SendAll);
        });
        if (!_warned)
        {
            _warned = true;
            Warn("keys wait until the ring is encrypted, and each node orders its own certificates; "
                + "set crypto_cipher in corosync.conf");
        }
    }

    private bool Take(SharedSecret secret)
    {
        if (!_secrets.Take(secret, DateTimeOffset.UtcNow))
        {
            return false;
        }

        _balancers.Broadcast(secret);

        // The file is written in the background, so that the ring does not wait for the disk.
        if (Interlocked.Exchange(ref _unwritten, [.. _secrets.All]) is null)
        {
            _writing = _writing.ContinueWith(_ => Write(), TaskScheduler.Default);
        }

        return true;
    }

    private void Write()
    {
        try
        {
            var all = Interlocked.Exchange(ref _unwritten, null)!;
            PrivateFile.Write(_file, string.Concat(all.Select(static s => s.Line)));
            DirectorySync.Sync(Path.GetDirectoryName(_file)!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            _loop.Post(() => Warn($"{_file} is not written, so only the running daemon has the news: {e.Message}"));
        }
    }

    private void Warn(string text) => Log.Acme(_daemon.Logger, text);
}
