using System.Net;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Balancer.StickTables;
using Buoy.Linux;

namespace Buoy.Balancer.Peers;

/// <summary>A peers section (configuration manual 3.5).</summary>
internal sealed class PeersParser(ParseContext context, string name, ILinkTlsReader tls)
{
    private readonly List<PeerConfig> _peers = [];
    private readonly List<LogListenConfig> _binds = [];
    private readonly List<(string Name, StickTableConfig Table)> _tables = [];
    private readonly SourcePlace _place = context.Place;
    private readonly List<string> _bindDefaults = [];
    private readonly List<string> _serverDefaults = [];
    private int _shards;
    private bool _disabled;
    private bool _hasBind;
    private bool _hasPeer;

    /// <summary>The local peer's own line has its address.</summary>
    private IPEndPoint? _own;
    private LinkTls? _ownTls;

    public string Name => name;

    public SourcePlace Place => _place;

    private string Local => context.Variable("HAPROXY_LOCALPEER") ?? HostName.Full;

    public void Parse()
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
                Options(1, Keywords.Bind, $"'default-bind {context[1]}' in section 'peers'");
                _bindDefaults.AddRange(context.Words.Skip(1));
                break;
            case "default-server":
                Options(1, Keywords.Server, "'default-server'");
                _serverDefaults.AddRange(context.Words.Skip(1));
                break;
            case "log":
                // Of the listener, which has nothing to tell here.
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
            context.Alert("mixing \"peer\" and \"bind\" line is forbidden");
            return;
        }

        _hasBind = true;
        if (context[1].Length == 0)
        {
            return;
        }

        try
        {
            var secure = tls.Bind(name, context[1], [.. _bindDefaults, .. context.Words.Skip(2)]);
            foreach (string one in context[1].Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                var a = AddressParser.Parse(
                    context, one, range: false, names: false, portNeeded: true, descriptors: true);
                if (a.UnixPath is not null)
                {
                    throw new ConfigurationException($"the UNIX socket '{one}' is not supported yet here");
                }

                _binds.Add(new LogListenConfig(
                    a.Address is null ? null : new IPEndPoint(a.Address, a.Port), a.Fd, one, context.Place, secure));
            }
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'bind {context[1]}' : {e.Message}");
            return;
        }

        Options(2, Keywords.Bind, $"'bind {context[1]}' in section 'peers'");
    }

    private void Peer(string keyword)
    {
        if (keyword == "peer" && _hasBind)
        {
            context.Alert("mixing \"peer\" and \"bind\" line is forbidden");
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
                    $"config : [{context.Place}] : 'server {peer}/{peer}' : unknown keyword '{context[2]}'. "
                    + "Hint: no address was expected for this server.");
                return;
            }

            Add(peer, null, 2);
            return;
        }

        if (context[2].Length == 0)
        {
            // As in the original, which takes the section for incomplete then.
            return;
        }

        try
        {
            var a = AddressParser.Parse(
                context, context[2], range: false, names: false, portNeeded: false, descriptors: false);
            if (a.Address is null)
            {
                throw new ConfigurationException($"the address '{context[2]}' is not supported yet here");
            }

            var address = new IPEndPoint(a.Address, a.Port);
            _own = self ? address : _own;
            _ownTls = self ? tls.Bind(name, context[2], _bindDefaults) : _ownTls;
            Add(peer, address, 3);
        }
        catch (ConfigurationException e)
        {
            context.Add(Severity.Alert, $"config : [{context.Place}] : 'server (null)/{peer}' : {e.Message}");
            return;
        }

        Options(3, Keywords.Server, $"'server (null)/{peer}'");
    }

    /// <summary>The local peer's own TLS options are for the connection to its successor at a reload.</summary>
    private void Add(string peer, IPEndPoint? address, int options)
    {
        try
        {
            List<string> words = [.. _serverDefaults, .. context.Words.Skip(options)];
            string? text = words.LastIndexOf("shard") is >= 0 and var at ? words.ElementAtOrDefault(at + 1) : "0";
            if (!int.TryParse(text, out int shard) || shard < 0)
            {
                throw new ConfigurationException($"'shard' expects a number but got '{text}'.");
            }

            // The successor at a reload gets all keys.
            _peers.Add(new PeerConfig(peer, address, tls.Server(name, peer, words), peer == Local ? 0 : shard));
        }
        catch (ConfigurationException e)
        {
            context.Add(Severity.Alert, $"config : [{context.Place}] : 'server {name}/{peer}' : {e.Message}");
        }
    }

    /// <summary>Options of bind and server lines that stand alone; all others have a value.</summary>
    private static readonly HashSet<string> Switches = [.. ("v4v6 v6only transparent tfo defer-accept accept-proxy "
        + "agent-check backup check check-send-proxy disabled enabled non-stick stick send-proxy send-proxy-v2 "
        + "send-proxy-v2-ssl send-proxy-v2-ssl-cn no-agent-check no-backup no-check no-check-send-proxy no-send-proxy "
        + "no-send-proxy-v2 no-send-proxy-v2-ssl no-send-proxy-v2-ssl-cn check-ssl no-check-ssl force-sslv3 "
        + "force-tlsv10 ssl tls-tickets no-alpn no-strict-sni allow-0rtt generate-certificates "
        + "force-tlsv11 force-tlsv12 force-tlsv13 no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 no-ssl "
        + "ssl-reuse no-ssl-reuse strict-sni no-ca-names no-tls-tickets prefer-client-ciphers").Split(' ')];

    /// <summary>
    /// Looks for unknown and refused options. Of the others, only those of TLS have an effect here.
    /// </summary>
    private void Options(int from, IReadOnlyDictionary<string, KeywordStatus> known, string head)
    {
        for (int i = from; i < context.Words.Count; i++)
        {
            string o = context[i];
            if (!known.TryGetValue(o, out var status))
            {
                context.Alert($"{head}: unknown keyword '{o}'{Suggestions.For(o, known.Keys)}");
                return;
            }

            if (status == KeywordStatus.Refused)
            {
                context.NotSupported(o);
                return;
            }

            IgnoredKeywords.Warn(context, known == Keywords.Server ? IgnoredKeywords.Server : IgnoredKeywords.Bind, o);
            i += status != KeywordStatus.Supported && known == Keywords.Server
                ? Keywords.ServerWithValue.Contains(o) ? 1 : 0 : Switches.Contains(o) ? 0 : 1;
        }
    }

    /// <summary>The section, null where it has no place for this process: then it is left out, which is told.</summary>
    public PeersConfig Build()
    {
        bool complete = _peers.Exists(p => p.Name == Local);
        if (!complete && !_disabled)
        {
            context.Add(Severity.Warning,
                $"config : Removing incomplete section 'peers {name}' (no peer named '{Local}').");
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
            Binds = _own is null ? _binds : [new LogListenConfig(_own, null, _own.ToString(), _place, _ownTls)],
        };
    }
}
