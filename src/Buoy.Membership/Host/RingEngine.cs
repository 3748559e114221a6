using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Heartbeat;
using Buoy.Membership.Links;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// Buoy's ring as a cluster engine. It waits for the node's interface, then starts the parts and connects them:
/// <see cref="TotemHost"/>, <see cref="QuorumHost"/>, <see cref="ViewHost"/>, <see cref="KeyRotation"/> and
/// <see cref="KeyRenewal"/>.
/// </summary>
public sealed class RingEngine : IClusterEngine, ITotemSink
{
    private const string NotUp = "this node is not up yet";

    private readonly RingNode _node;
    private readonly RingFiles _files;
    private readonly RingTransport _transport;
    private readonly SpareLink _spare;
    private readonly string _stateDirectory;
    private readonly string _hostName;
    private readonly byte[] _firstKey;
    private readonly ulong _incarnation;
    private IClusterEngineSink? _sink;
    private HeartbeatSupervisor? _heartbeat;
    private bool _hasListened;
    private int _refusals;

    /// <summary>This node could not choose its address for the spare link, because a name was not resolved.</summary>
    private bool _spareAwaitsNames;

    /// <summary>Null until the node knows its id and has the ring's port.</summary>
    private Parts? _parts;

    private RingEngine(EventLoop loop, RingOptions options)
    {
        _node = new RingNode(loop, options, options.Config ?? CorosyncConfig.Load(options.ConfigPath));
        foreach (string warning in Config.Warnings)
        {
            _node.Warn(warning);
        }

        _hostName = _node.Name;
        _files = new RingFiles(_node);
        _firstKey = _files.ReadKey(Config);
        _incarnation = ((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << 20)
            | (uint)RandomNumberGenerator.GetInt32(1 << 20);
        _stateDirectory =
            options.StateDirectory ?? Environment.GetEnvironmentVariable("BUOY_STATE") ?? "/var/lib/corosync";
        _spare = new SpareLink(_stateDirectory, _node);
        _transport = new RingTransport(loop, Config, options.Log, a => AddressSegment.IsFloating(_spare.Floating, a))
        {
            Interfaces = options.Interfaces,
            Readable = () => _parts?.Totem.Turn(timers: false),
            Resolved = OnResolved,
        };
        Identify();
    }

    /// <summary>
    /// The ID of this node. It is 0 while no interface has the node's address, and no view is delivered until then.
    /// </summary>
    public uint LocalNodeId => _node.Id;

    /// <inheritdoc/>
    public string LocalNodeName => _node.Name;

    /// <inheritdoc/>
    public IReadOnlyList<string> FormerNodeNames
    {
        get
        {
            if (_node.Self is { Name.Length: > 0 })
            {
                return [];
            }

            return HostNames.Former(_node.Name, _node.Self?.Addresses[0]);
        }
    }

    /// <inheritdoc/>
    public string ClusterName => Config.ClusterName;

    /// <inheritdoc/>
    public IReadOnlyList<(uint NodeId, string Name)> ConfiguredNodes =>
        [.. Config.Nodes.Select(n => (n.NodeId, n.Name))];

    /// <inheritdoc/>
    public int TokenMs => Config.Totem.Token;

    /// <inheritdoc/>
    public bool IsEncrypted => Config.Crypto.KeyBits > 0 && _parts?.Keys.IsPending != true;

    /// <inheritdoc/>
    public bool IsKeyless => _parts?.Crypto.IsKeyless ?? !Config.Crypto.Enabled;

    /// <inheritdoc/>
    public IRingKey? Key => _parts?.Renewal;

    /// <inheritdoc/>
    public long BackedAt => _parts?.Quorum.Votes.BackedAt(_parts.Totem.Core.TogetherAt) ?? long.MaxValue;

    /// <inheritdoc/>
    public long PartedAt => _parts?.Totem.Core.PartedAt(EventLoop.Now) ?? long.MinValue / 2;

    /// <inheritdoc/>
    public EngineStatus Status => RingStatus.Of(
        Config, _parts?.Totem.Core, _parts?.Quorum.Votes, _transport, _parts?.Views.Sync.Records ?? [], _node.Id,
        _node.Name, _node.Counters, _parts?.Totem.Packer.Waiting ?? 0,
        RingWire.IpHeaders(_transport) + (_parts?.Crypto.Overhead ?? 0)) with
    {
        Device = _parts?.Quorum.Device?.Description,
        Refused = _node.Refused.Recent(EventLoop.Now),
    };

    private CorosyncConfig Config => _node.Config;

    /// <summary>The engine's parts while it runs, or null before it has started and after it is disposed.</summary>
    private Parts? Running => _node.IsClosed ? null : _parts;

    /// <summary>
    /// Reads configuration and key. Nothing is sent before <see cref="Start"/>. Throws
    /// <see cref="CorosyncConfigException"/> for the configuration, IOException for a file that cannot be read or a key
    /// that is too short.
    /// </summary>
    public static RingEngine Create(EventLoop loop, RingOptions options) => new(loop, options);

    /// <inheritdoc/>
    public PeerLiveness? SignsOf(uint node) => _parts?.Totem.Core.SignsOf(node) ?? PeerLiveness.None;

    /// <inheritdoc/>
    public void RestEarly(RingId ring)
    {
        if (_parts?.Totem is { } totem && totem.Core.RestEarly(ring))
        {
            totem.Core.OnMessageQueued(EventLoop.Now);
            totem.Perform();
        }
    }

    /// <inheritdoc/>
    public void Start(IClusterEngineSink sink)
    {
        _sink = sink;
        DownCheck();
    }

    /// <inheritdoc/>
    public bool TrySend(ReadOnlySpan<byte> message)
    {
        if (Running is not { } parts || !parts.Totem.Packer.TryAdd((byte)EngineChannel.Application, message))
        {
            return false;
        }

        if (parts.IsSynced)
        {
            parts.Totem.Core.OnMessageQueued(EventLoop.Now);
            parts.Totem.Perform();
        }

        return true;
    }

    /// <inheritdoc/>
    public string? SetExpectedVotes(int votes)
    {
        if (_parts is null)
        {
            return NotUp;
        }

        if (votes < 1)
        {
            return "expected votes must be 1 or more";
        }

        return _parts.Quorum.Votes.RefusesExpected(votes)
            ?? SendToMembers(EngineChannel.ExpectedVotes, BitConverter.GetBytes(votes));
    }

    /// <inheritdoc/>
    public string? CancelWaitForAll() => _parts is null ? NotUp : SendToMembers(EngineChannel.CancelWaitForAll, []);

    /// <summary>Called by the quorum device's provider to report its vote.</summary>
    public void SetDevice(QuorumDevice device) => Running?.Views.SetDevice(device);

    /// <inheritdoc/>
    public void UseFloating(IReadOnlyCollection<FloatingAddress> addresses)
    {
        if (_spare.Use(addresses))
        {
            SendSpareAddress();
        }
    }

    /// <summary>Validates this node's corosync.conf, and then has every member reload its own file.</summary>
    public string? Reload() => _files.ReadFresh(_parts is not null).Error
        ?? (Running is { IsSynced: true } ? SendToMembers(EngineChannel.Reload, []) : ReloadHere(_node.Id));

    /// <inheritdoc/>
    public void Leave()
    {
        if (Running is { } parts)
        {
            parts.Totem.Leave();
            _heartbeat?.End();
            Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_node.IsClosed)
        {
            _node.IsClosed = true;
            _parts?.Totem.Dispose();
            _heartbeat?.Dispose();
            _parts?.Quorum.Dispose();
            _transport.Dispose();
            _parts?.Crypto.Dispose();
            _node.Disk.Dispose();
            CryptographicOperations.ZeroMemory(_firstKey);
        }
    }

    void ITotemSink.OnConfiguration(ConfigurationChange change) => _parts!.Views.OnConfiguration(change);

    void ITotemSink.OnSilence(bool silent) => _sink!.OnSilence(silent);

    void ITotemSink.OnMessage(uint sender, EngineChannel channel, ReadOnlySpan<byte> message)
    {
        var parts = _parts!;
        switch (channel)
        {
            case EngineChannel.Application when parts.IsSynced:
                _sink!.OnMessage(sender, message);
                break;
            case EngineChannel.Sync:
                if (parts.Views.OnRecord(sender, message) is { } view)
                {
                    parts.Keys.Announce();
                    parts.Renewal?.CancelRound();
                    parts.Renewal?.Propose();
                    SendSpareAddress();
                    _sink!.OnView(view);
                    parts.Quorum.Device?.OnQuorum(view.Quorate);
                }

                break;
            case EngineChannel.ExpectedVotes when parts.IsSynced && message.Length == 4:
                int votes = BitConverter.ToInt32(message);
                parts.Quorum.Change(q => q.SetExpected(votes));
                break;
            case EngineChannel.CancelWaitForAll when parts.IsSynced:
                parts.Quorum.Change(static q => q.CancelWaitForAll());
                break;
            case EngineChannel.Reload when parts.IsSynced:
                parts.Renewal?.CancelRound();
                ReloadHere(sender);
                parts.Renewal?.Propose();
                break;
            case EngineChannel.QuorumRecord when parts.IsSynced:
                if (SyncRecord.DecodeQuorum(message) is { } record && record.NodeId == sender)
                {
                    parts.Quorum.Change(q => q.OnRecord(record));
                }

                break;
            case EngineChannel.SpareAddress when parts.IsSynced && SpareAddress.TryDecode(message, out var address):
                // The sender's corosync.conf may not have this link yet.
                bool isUsable = address is not null && !_transport.IsConfigured(address.Address);
                if (_spare.Take(sender, isUsable ? address : null))
                {
                    UseLinks();
                    parts.Totem.UpdateMtu();
                    parts.Totem.Links.Poll();
                }

                break;
            case EngineChannel.KeyReady when message.Length == 8:
                parts.Keys.OnReady(sender, BitConverter.ToUInt64(message));
                parts.Renewal?.Propose();
                break;
            case EngineChannel.KeyRenewal when parts.IsSynced:
                parts.Renewal?.OnMessage(sender, message);
                break;
            default:
                _node.Count("drop.kind");
                break;
        }
    }

    /// <summary>Sends a command to all members in total order. Returns an error for the operator, or null.</summary>
    private string? SendToMembers(EngineChannel channel, byte[] what)
    {
        if (_parts!.Totem.Send(channel, what))
        {
            return null;
        }

        return "the ring's send queue is full; try again";
    }

    private void Identify()
    {
        (_node.Id, _node.Self) = _transport.Identify(_hostName);
        _node.Name = _node.Self is { Name.Length: > 0 } named ? named.Name : _hostName;
    }

    private void OnResolved()
    {
        if (Running is not { } parts)
        {
            return;
        }

        if (_spare.Forget(_transport.IsConfigured))
        {
            UseLinks();
            parts.Totem.UpdateMtu();
        }

        // Do not wait for the next downcheck. A ring could form before it, and would stop all resources because it has
        // no quorum.
        UpdateDeafness();
        parts.Totem.Links.Poll();
        if (_spareAwaitsNames && _transport.OwnAddresses is not null)
        {
            SendSpareAddress();
        }
    }

    /// <summary>
    /// Runs every downcheck ms, and checks again for whatever is missing: the interface, a resolved name or the node
    /// ID.
    /// </summary>
    private void DownCheck()
    {
        if (_node.IsClosed)
        {
            return;
        }

        if (_parts is null)
        {
            _transport.Resolve();
            TryBegin();
        }
        else if (!_transport.Settled || _parts.Quorum.IsDeaf)
        {
            _transport.Check();
            _refusals = _transport.Refusal is null ? 0 : _refusals + 1;
            UpdateDeafness();
            _parts.Totem.Links.Poll();
        }

        _node.Loop.Schedule(Config.DownCheck, DownCheck);
    }

    private void TryBegin()
    {
        if (_node.Id == 0)
        {
            Identify();
        }

        if (_node.Id == 0)
        {
            return;
        }

        UseLinks();
        if (_transport.Refusal is not { } refusal)
        {
            Begin();
            return;
        }

        // Another program has the ring's port, so this node would be a cluster of its own. It exits, unless the port is
        // free at the next check: the previous daemon may just be exiting.
        _transport.Release();
        if (++_refusals > 1)
        {
            LeaveFor(refusal);
        }
    }

    private void Begin()
    {
        var seal = new DatagramCrypto(Config.Crypto, _firstKey, ClusterName, _node.Id, _incarnation, TokenMs);
        CryptographicOperations.ZeroMemory(_firstKey);
        var quorum = new QuorumHost(_node, _stateDirectory, quorate => _sink?.OnQuorum(quorate));
        var wire = new RingWire(_node, _transport, seal);
        var totem = new TotemHost(_node, wire, new RingSeqFile(_stateDirectory, _node.Id), _incarnation, this);
        var views = new ViewHost(_node, _transport, totem, quorum, LeaveFor);
        var keys = new KeyRotation(_node, seal, totem, views.Sync);
        var renewal = _node.Options.NextKeyPath is { } nextPath
            ? new KeyRenewal(_node, seal, totem, views.Sync, keys, nextPath) : null;
        _parts = new Parts(seal, totem, quorum, views, keys, renewal);
        UpdateDeafness();
        quorum.Device = Config.Device is { } device ? _node.Options.Device?.Invoke(this, device) : null;
        totem.Start();
        if (_node.Options.HeartbeatCommand is { } command)
        {
            _heartbeat = new HeartbeatSupervisor(_node.Loop, command, _transport, seal, _node.Id, _node.Options.Log);
            ConfigureHeartbeat();
        }
    }

    /// <summary>
    /// A node that has never listened on the ring's port, or has lost it to another program, has no quorum. A node
    /// whose interface disappeared later is treated like one whose cable was pulled: it keeps whatever quorum the
    /// settings give to a single node.
    /// </summary>
    private void UpdateDeafness()
    {
        _hasListened |= _transport.IsOpen || Config.Nodes.Count == 1;
        _parts!.Quorum.SetDeaf(!_hasListened || _refusals > 1);
    }

    private void ConfigureHeartbeat() => _heartbeat?.Use(Config.HasHeartbeat ? Config.Totem : null);

    /// <summary>Opens the configured links, and the spare one where members have addresses for it.</summary>
    private void UseLinks()
    {
        var all = _spare.Extend(Config, _node.Id, _node.Self);
        _transport.Use(all, all.Nodes.FirstOrDefault(n => n.NodeId == _node.Id) ?? _node.Self);
        _transport.Check();
        if (_spare.Forget(_transport.IsConfigured))
        {
            UseLinks();
        }
    }

    /// <summary>
    /// Sends this node's address on the segment of a floating IP. If it has none, it reports that too, because another
    /// member may have stored an earlier address.
    /// </summary>
    private void SendSpareAddress()
    {
        if (Running is not { IsSynced: true } parts)
        {
            return;
        }

        var ring = _transport.OwnAddresses;
        _spareAwaitsNames = ring is null;
        var known = _spare.AddressOf(_node.Id);
        UdpAddress? address = null;
        if (Config.HasSpareLink && _spare.Floating.Count > 0)
        {
            address = _node.Options.SpareAddress;
            if (address is null && ring is not null)
            {
                address = AddressSegment.Find(_spare.Floating, _transport.Interfaces(), ring, Uplinks.Names());
            }

            address ??= known?.Address;
        }

        if (_spare.Floating.Count > 0 || known is not null)
        {
            parts.Totem.Queue(EngineChannel.SpareAddress,
                address is { } own ? new SpareAddress(own, known?.Key ?? SpareLinkCrypto.NewKey()).Encode() : [0]);
        }
    }

    /// <summary>Applies this node's own corosync.conf. Returns the error, which is logged too.</summary>
    private string? ReloadHere(uint requestedBy)
    {
        var (fresh, key, error) = _files.ReadFresh(_parts is not null);
        if (fresh is null)
        {
            _node.Warn($"reload requested by node {requestedBy}: {error}");
            return error;
        }

        foreach (string warning in fresh.Warnings)
        {
            _node.Warn(warning);
        }

        _node.Config = _files.KeepWhatCannotChange(fresh);
        _node.Inform($"reload requested by node {requestedBy}: done");
        if (_parts is not { } parts)
        {
            return null;
        }

        _node.Self = Config.Nodes.FirstOrDefault(n => n.NodeId == _node.Id) ?? _node.Self;
        if (parts.Renewal is not { IsInstalling: true })
        {
            parts.Keys.Take(new DatagramKey(Config.Crypto, key, ClusterName));
        }

        CryptographicOperations.ZeroMemory(key);
        UseLinks();
        UpdateDeafness();
        parts.Totem.Reconfigure();
        parts.Quorum.Reconfigure();
        parts.Views.SendQuorumRecord();
        SendSpareAddress();
        parts.Totem.Links.Poll();
        ConfigureHeartbeat();
        return null;
    }

    private void LeaveFor(string why)
    {
        _node.Warn(why);
        _node.Loop.Post(() =>
        {
            if (!_node.IsClosed)
            {
                Leave();
                Dispose();
                _node.Options.Fatal?.Invoke(why);
            }
        });
    }

    private sealed record Parts(
        DatagramCrypto Crypto, TotemHost Totem, QuorumHost Quorum, ViewHost Views, KeyRotation Keys,
        KeyRenewal? Renewal)
    {
        /// <summary>True once a view is installed for the newest ring.</summary>
        public bool IsSynced => Views.Sync.IsSynced;
    }
}
