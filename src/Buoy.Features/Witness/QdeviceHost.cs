using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Membership.Host;
using Buoy.Membership.Qnetd;
using Buoy.Membership.Quorum;

namespace Buoy.Features.Witness;

/// <summary>
/// The daemon's client for a quorum device of model net. It connects to a corosync-qnetd and adds the device's votes to
/// the ring.
/// </summary>
internal sealed class QdeviceHost : IQuorumProvider
{
    /// <summary>
    /// The file that corosync-qdevice-net-certutil creates for the other nodes. It holds this node's key and
    /// certificate, and the CA certificate.
    /// </summary>
    private const string Certificates = "/etc/corosync/qdevice/net/nssdb/qdevice-net-node.p12";

    private readonly EventLoop _loop;
    private readonly RingEngine _ring;
    private readonly QdeviceSettings _settings;
    private readonly QdeviceCore _core;
    private readonly Action<bool, string> _log;
    private QnetdConnection? _connection;
    private EventLoop.LoopTimer? _timer;
    private (X509Certificate2 Own, X509Certificate2 Authority)? _certificates;
    private string _lastLogged = "";
    private bool _disposed;

    public QdeviceHost(EventLoop loop, RingEngine ring, QdeviceSettings settings, Action<bool, string> log)
    {
        _loop = loop;
        _ring = ring;
        _settings = settings;
        _log = log;
        _core = new QdeviceCore(settings, ring.ClusterName, ring.LocalNodeId, Random.Shared.Next);
        Rearm();
    }

    /// <inheritdoc/>
    public (string Short, string Long) Description =>
        (QnetdText.Device(_core, _settings, _ring.ClusterName, _ring.LocalNodeId, verbose: false),
            QnetdText.Device(_core, _settings, _ring.ClusterName, _ring.LocalNodeId, verbose: true));

    /// <inheritdoc/>
    public int PatienceMs => _settings.SyncTimeoutMs;

    /// <inheritdoc/>
    public void OnRing(RingId ring, IReadOnlyList<uint> members) => ApplyEffects(_core.OnRing(
        ring, members, [.. _ring.ConfiguredNodes.Select(static n => n.NodeId)]));

    /// <inheritdoc/>
    public void OnQuorum(bool quorate) => ApplyEffects(_core.OnQuorum(quorate));

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        _timer?.Cancel();
        _connection?.Dispose();
    }

    private void ApplyEffects(IReadOnlyList<QdeviceEffect> effects)
    {
        foreach (var effect in effects)
        {
            Action carry = effect switch
            {
                QdeviceConnect => () => _ = Connect(),
                QdeviceSend s => () => _connection?.Send(s.Message),
                QdeviceSecure => () => _connection?.Secure(),
                QdeviceDisconnect d => () => Disconnect(d.Why),
                QdeviceCast c => () => Cast(c),
            };
            carry();
        }

        Rearm();
    }

    private void Disconnect(string why)
    {
        LogOnce(true, $"quorum device {_settings.Host}: {why}");
        _connection?.Dispose();
        _connection = null;
    }

    private void Cast(QdeviceCast vote)
    {
        if (_core.State == QdeviceState.Ready)
        {
            LogOnce(false, $"quorum device {_settings.Host}: votes for {(vote.Casts ? "this node" : "another one")}");
        }

        _ring.SetDevice(new QuorumDevice(true, true, vote.Casts, false, vote.Ring));
    }

    private void Rearm()
    {
        _timer?.Cancel();
        long wait = _core.NextAt;
        if (_disposed || wait == long.MaxValue)
        {
            _timer = null;
            return;
        }

        _timer = _loop.Schedule(Math.Max(0, wait - EventLoop.Now), () => ApplyEffects(_core.OnTime(EventLoop.Now)));
    }

    private async Task Connect()
    {
        Socket? socket = null;
        string? problem = null;
        try
        {
            using var end = new CancellationTokenSource(_settings.ConnectTimeoutMs);
            var address = (await Dns.GetHostAddressesAsync(_settings.Host, end.Token))[0];
            socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(new IPEndPoint(address, _settings.Port), end.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            socket?.Dispose();
            problem = e is SocketException ? e.Message : "the connection attempt timed out";
        }

        _loop.Post(() =>
        {
            if (_disposed)
            {
                socket?.Dispose();
            }
            else if (problem is not null)
            {
                LogOnce(true, $"quorum device {_settings.Host}: {problem}");
                ApplyEffects(_core.OnClosed(EventLoop.Now));
            }
            else
            {
                StartSession(socket!);
            }
        });
    }

    private void StartSession(Socket socket)
    {
        _connection = new QnetdConnection(_loop, socket, Secure)
        {
            Received = m => ApplyEffects(_core.OnMessage(m, EventLoop.Now)),
            Secured = _ => ApplyEffects(_core.OnSecured()),
            Closed = why =>
            {
                LogOnce(true, $"quorum device {_settings.Host}: {why}");
                _connection = null;
                ApplyEffects(_core.OnClosed(EventLoop.Now));
            },
        };
        ApplyEffects(_core.OnConnected(EventLoop.Now));
        _connection.Begin();
    }

    /// <summary>Performs the TLS handshake with the client certificate that corosync-qdevice uses.</summary>
    private async Task<(SslStream Stream, string Name)> Secure(Stream stream)
    {
        var (own, authority) = _certificates ??= Load();
        var secured = new SslStream(stream);
        await secured.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "Qnetd Server", ClientCertificates = [own],
            LocalCertificateSelectionCallback = (_, _, _, _, _) => own,
            RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                QnetdCertificates.IsOurs(certificate, authority),
        });
        return (secured, QnetdCertificates.NameOf(secured.RemoteCertificate));
    }

    /// <summary>
    /// Loads the certificates. Opening the file takes half a second of CPU time, so the caller caches the result.
    /// </summary>
    private static (X509Certificate2 Own, X509Certificate2 Authority) Load()
    {
        if (!File.Exists(Certificates))
        {
            throw new IOException($"{Certificates}: no such file, and the server requires TLS; "
                + "corosync-qdevice-net-certutil makes it");
        }

        var all = X509CertificateLoader.LoadPkcs12CollectionFromFile(
            Certificates, "", loaderLimits: Pkcs12LoaderLimits.DangerousNoLimits);
        var own = all.FirstOrDefault(static c => c.HasPrivateKey);
        var authority = all.FirstOrDefault(static c => !c.HasPrivateKey);
        if (own is null || authority is null)
        {
            throw new IOException($"{Certificates}: expected a certificate with its key, and the CA's certificate");
        }

        return (own, authority);
    }

    /// <summary>Logs a message unless it equals the previous one.</summary>
    private void LogOnce(bool warning, string text)
    {
        if (text != _lastLogged)
        {
            _lastLogged = text;
            _log(warning, text);
        }
    }
}
