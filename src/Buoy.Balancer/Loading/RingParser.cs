using System.Net;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary>A ring section (configuration manual 3.9).</summary>
internal sealed class RingParser(LoadingContext context, string name)
{
    private readonly List<RingServer> _servers = [];
    private RingConfig _ring = new() { Name = name, Description = name, Place = context.Place };

    public string Name => name;

    public RingConfig Build() => _ring with { Servers = _servers };

    public void Parse()
    {
        string a = context[1];
        switch (context.Keyword)
        {
            case "description" when a.Length == 0:
                context.Alert("missing ring description text.");
                break;
            case "description":
                _ring = _ring with { Description = a };
                break;
            case "format" when !LogParser.IsFormat(a):
                context.Alert($"unknown format '{a}'.");
                break;
            case "format":
                _ring = _ring with { Format = a };
                break;
            case "size" or "maxlen" when Units.Atoi(a) <= 0:
                context.Alert($"'size' expects a number of bytes above 0, but got '{a}'.");
                break;
            case "size" when context.Size(a) < _ring.Size:
                context.Warning(
                    $"the ring '{name}' keeps its {_ring.Size} bytes, because it cannot shrink to {context.Size(a)}.");
                break;
            case "size":
                _ring = _ring with { Size = context.Size(a) };
                break;
            case "maxlen":
                _ring = _ring with { MaxLength = context.Number(a) };
                break;
            case "timeout":
                Timeout(a);
                break;
            case "server":
                Server(a, context[2]);
                break;
            case "backing-file" when context.Words.Count != 2 || _ring.BackingFile is not null:
                context.Alert("'backing-file' expects one path, and may be given once.");
                break;
            case "backing-file":
                _ring = _ring with { BackingFile = context.FilePath(a) };
                break;
            default:
                context.Alert($"unknown statement '{context.Keyword}'.");
                break;
        }
    }

    /// <summary>Runs the checks that need the whole section.</summary>
    public void End()
    {
        if (_ring.MaxLength > _ring.Size)
        {
            context.Add(Severity.Warning,
                $"config : the maxlen {_ring.MaxLength} of the ring '{name}' is lowered to its size, which is "
                + $"{_ring.Size} bytes.");
            _ring = _ring with { MaxLength = _ring.Size };
        }

        if (_servers.Count > 0 && (_ring.ConnectTimeout is null || _ring.ServerTimeout is null))
        {
            context.Add(Severity.Warning, $"config : the ring '{name}' lacks a timeout, so a dead server can hold its "
                + "connection for ever. Set 'timeout connect' and 'timeout server'.");
        }
    }

    private void Timeout(string which)
    {
        if (which is not ("connect" or "server"))
        {
            return; // HAProxy silently ignores other timeouts too
        }

        if (context[2].Length == 0)
        {
            context.Alert($"'timeout {which}' expects <time> as argument.");
            return;
        }

        var error = context.Time(context[2], out int ms, out string bad);
        if (error != Units.TimeError.None)
        {
            context.AlertTight(error == Units.TimeError.Unexpected
                ? $"unexpected character '{bad}' in argument to <timeout {which}>."
                : $"'timeout {which}' expects a time of at most 24 days, but got '{context[2]}'.");
            return;
        }

        _ring = which == "connect" ? _ring with { ConnectTimeout = ms } : _ring with { ServerTimeout = ms };
    }

    private void Server(string server, string text)
    {
        string place = $"config : [{context.Place}] : ";
        if (server.Length == 0 || text.Length == 0)
        {
            context.Add(Severity.Alert, $"{place}'server' expects a name, and then an address with a port.");
            return;
        }

        try
        {
            var a = AddressParser.Parse(
                context, text, range: false, names: false, portNeeded: false, descriptors: false);
            var line = context.Lines.ServerOptions(LineKind.RingServer, name, server, context.Words.Skip(3));
            const int SyslogPort = 514;
            int port = a.Port == 0 ? SyslogPort : a.Port;
            var end = a.Address is null ? null : new IPEndPoint(a.Address, port);
            _servers.Add(new(context.Lines.Link(name, line with { UnixPath = a.UnixPath }, end), line.CountsOctets));
        }
        catch (ConfigurationException e)
        {
            context.Add(Severity.Alert, $"{place}'server {name}/{server}' : {e.Message}");
        }
    }
}
