using System.Net;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Peers;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Loading;

/// <summary>A peers section (configuration manual 3.5).</summary>
internal sealed class PeersParser(LoadingContext context, string name)
{
    private readonly List<PeerConfig> _peers = [];
    private readonly List<ListenerConfig> _binds = [];
    private readonly List<(string Name, StickTableConfig Table)> _tables = [];
    private readonly SourcePlace _place = context.Place;
    private readonly List<string> _bindDefaults = [];
    private readonly List<string> _serverDefaults = [];
    private int _shards;
    private bool _disabled;
    private bool _hasBind;
    private bool _hasPeer;

    /// <summary>
    /// The listener from the local peer's own line, if that has the address rather than a <c>bind</c> line.
    /// </summary>
    private List<ListenerConfig>? _own;

    public string Name => name;

    public SourcePlace Place => _place;

    private string Local => context.Variable("HAPROXY_LOCALPEER") ?? HostName.Full;

    public void Parse()
    {
        try
        {
            ParseLine();
        }
        catch (ConfigurationException e) when (context.Keyword is "peer" or "server")
        {
            context.Add(Severity.Alert, $"config : [{context.Place}] : 'server {name}/{context[1]}' : {e.Message}");
        }
        catch (ConfigurationException e)
        {
            context.Alert(e.Message);
        }
    }

    private string Subject => $"'{context.Keyword} {context[1]}'";

    private string Head => $"{Subject} in section 'peers'";

    private void ParseLine()
    {
        switch (context.Keyword)
        {
            case "bind":
                Bind();
                break;
            case "peer" or "server":
                Peer(context.Keyword);
                break;
            case "table":
                if (StickParser.Parse(context, 2, "table") is { } table)
                {
                    _tables.Add((context[1], table with { Peers = name }));
                }

                break;
            case "shards":
                if (context.Words.Count != 2 || !int.TryParse(context[1], out _shards) || _shards < 0)
                {
                    context.Alert($"'shards' expects one number but got '{context[1]}'.");
                }

                break;
            case "disabled" or "enabled":
                _disabled = context.Keyword == "disabled";
                break;
            case "default-bind":
                _ = context.Lines.BindOptions(LineKind.PeersBind, context.Words.Skip(1), Head);
                _bindDefaults.AddRange(context.Words.Skip(1));
                if (_hasBind || _own is not null)
                {
                    context.Ignored("default-bind", "it must stand before the line with the local address");
                }

                break;
            case "default-server":
                _ = context.Lines.ServerOptions(LineKind.Peer, name, "", context.Words.Skip(1));
                _serverDefaults.AddRange(context.Words.Skip(1));
                break;
            case "log":
                // The line is only checked. It applies to the section's listener, which logs nothing in Buoy.
                _ = LogParser.Parse(context, [], static () => []);
                break;
            default:
                context.Alert($"unknown keyword '{context.Keyword}' in 'peers' section");
                break;
        }
    }

    private void Bind()
    {
        if (_hasPeer)
        {
            context.Alert("a peers section has either peer lines, or a bind line with server lines");
            return;
        }

        _hasBind = true;
        _binds.AddRange(context[1].Length == 0 ? [] : Listeners(context[1], context.Words.Skip(2)));
    }

    private List<ListenerConfig> Listeners(string address, IEnumerable<string> options)
    {
        var binds = context.Lines.Bind(
            LineKind.PeersBind, name, address, _bindDefaults.Concat(options), Subject, "peers");
        if (binds.Count > 1)
        {
            context.Mistake($"a peers section listens on one address and one port, but got '{address}'.");
        }

        if (binds[0] is { Interface: { } device, Namespace: null } && !UdpInterfaces.Exists(device))
        {
            // This is not an error, because HAProxy also starts with such a line.
            context.Ignored($"interface {device}", "there is no such interface, so the port is open on all of them");
            return [.. binds.Select(static b => b with { Interface = null })];
        }

        return [.. binds];
    }

    private void Peer(string keyword)
    {
        if (keyword == "peer" && _hasBind)
        {
            context.Alert("a peers section has either peer lines, or a bind line with server lines");
            return;
        }

        _hasPeer |= keyword == "peer";
        string peer = context[1];
        bool self = peer == Local;
        if (self && _hasBind)
        {
            if (context[2].Length > 0 && !Keywords.Server.ContainsKey(context[2]))
            {
                context.Add(Severity.Alert,
                    $"config : [{context.Place}] : 'server {peer}/{peer}' : the local peer has its address on the bind "
                    + $"line, so remove '{context[2]}'.");
                return;
            }

            Add(peer, null, 2);
            return;
        }

        if (context[2].Length == 0)
        {
            // As in HAProxy, a peer without an address is skipped, which may leave the section incomplete.
            return;
        }

        var a = AddressParser.Parse(
            context, context[2], range: false, names: false, portNeeded: false, descriptors: false);
        var address = new IPEndPoint(a.Address
            ?? throw new ConfigurationException($"the address '{context[2]}' is not supported yet here"), a.Port);

        // Unlike on a bind line, a missing port is not an error here. Port 1 only stands in for parsing.
        if (self)
        {
            _own = [Listeners(a.Port > 0 ? context[2] : ":1", [])[0] with { EndPoint = address }];
        }

        Add(peer, address, 3);
    }

    /// <summary>
    /// Adds a peer. The local peer's options apply to the connection to the next process after a reload, which gets all
    /// keys regardless of shards.
    /// </summary>
    private void Add(string peer, IPEndPoint? address, int first)
    {
        var options = _serverDefaults.Concat(context.Words.Skip(first));
        var line = context.Lines.ServerOptions(LineKind.Peer, name, peer, options);
        _peers.Add(new PeerConfig(peer, context.Lines.Link(name, line, address), peer == Local ? 0 : line.Shard));
    }

    /// <summary>Builds the section. If it does not list the local peer, it is disabled with a warning.</summary>
    public PeersConfig Build()
    {
        bool complete = _peers.Exists(p => p.Name == Local);
        if (!complete && !_disabled)
        {
            context.Add(Severity.Warning,
                $"config : the peers section '{name}' is off, because none of its peers has this node's name "
                + $"'{Local}'.");
        }

        for (int i = 0; i < _peers.Count; i++)
        {
            if (_peers[i].Shard > _shards)
            {
                context.Ignored(
                    $"shard {_peers[i].Shard}", $"there are {_shards}, so '{_peers[i].Name}' gets all keys", _place);
                _peers[i] = _peers[i] with { Shard = 0 };
            }
        }

        return new PeersConfig(name, _place)
        {
            Disabled = _disabled || !complete, Local = Local, Peers = _peers, Tables = _tables, Shards = _shards,
            Binds = _own ?? _binds,
        };
    }
}
