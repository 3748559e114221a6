using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Control.Cli;

/// <summary>The runtime API's commands <c>add server</c> and <c>del server</c> (management manual 9.3).</summary>
internal static class CliDynamic
{
    private const int FirstStandInId = 1_000_000;

    private const int Error = 3, Note = 6;

    /// <summary>
    /// Runs <c>add server BACKEND/SERVER ADDRESS [ARGUMENTS]</c>. The server starts in maintenance, with its checks
    /// off.
    /// </summary>
    /// <param name="id">The id that the server got on another node, or 0 if there is none.</param>
    public static CliReply Add(CliContext c, string[] words, int id = 0)
    {
        string full = At(words, 2);
        int slash = full.IndexOf('/');
        if (slash < 0 || slash == full.Length - 1)
        {
            return new CliReply("Require 'backend/server'.", Error);
        }

        string name = full[(slash + 1)..];
        if (c.Plane.FindProxyOrId(ProxySide.Backend, full[..slash]) is not { } backend)
        {
            return new CliReply("No such backend.", Error);
        }

        if (backend.Config.Disabled || !backend.Config.Balance.IsDynamic(backend.Config.HashType))
        {
            return new CliReply("The backend's algorithm is static, so it takes no new servers. Use roundrobin, "
                + "leastconn or random.", Error);
        }

        try
        {
            var server = Read(c.Plane.State, backend.Config, name, words);
            if (backend.Servers.Exists(s => s.Config.Name == name))
            {
                return CliReply.Error(HaproxyTexts.ServerExists);
            }

            // The id from another node may be in use here. A substitute id is then taken from a high range, so that it
            // cannot collide with a server that is added later.
            if (id <= 0)
            {
                id = server.Id > 0 ? server.Id : FreeId(backend);
            }

            while (backend.Servers.Exists(s => s.Config.Id == id))
            {
                id = Math.Max(FirstStandInId, unchecked(id + 1));
            }

            server = server with { Id = id };
            if (server.Track is { } track && TrackProblem(c, backend, track) is { } problem)
            {
                return CliReply.Error(problem);
            }

            int slot = c.Plane.NextSlot;
            if (slot < 0)
            {
                return CliReply.Error(FormattableString.Invariant(
                    $"All {ServerTable.Spare} places for servers that are added at run time are taken."));
            }

            c.Plane.AddServer(server with { Index = slot });
            c.Plane.State.Console?.Invoke(Severity.Notice, $"CLI : 'server {full}' : New server registered.");
            bool ignoresCookie = server.Cookie is not null && backend.Config.Mode != ProxyMode.Http;
            return CliReply.Note(
                (ignoresCookie ? "The cookie has no effect, because the backend is not in HTTP "
                    + "mode.\n" : "") + "New server registered.");
        }
        catch (Exception e) when (e is ConfigurationException or LimitException)
        {
            return CliReply.Error(e.Message);
        }
    }

    /// <summary>
    /// Runs <c>del server BACKEND/SERVER</c>. The server must be in maintenance, have no connections, and not be
    /// referred to.
    /// </summary>
    public static CliReply Delete(CliContext c, string[] words)
    {
        if (!CliSet.FindServer(c, At(words, 2), out var s, out var error))
        {
            return error with { Text = error.Text.TrimEnd('\n') };
        }

        if (Unremovable(s) is { } why)
        {
            return new CliReply(why, Error);
        }

        if (c.Plane.Attached(s.Config.Index) > 0)
        {
            return new CliReply(HaproxyTexts.ServerInUse, Error);
        }

        c.Plane.DeleteServer(s);
        c.Plane.State.Console?.Invoke(Severity.Notice, "CLI : Server deleted.");
        return new CliReply("Server deleted.", Note);
    }

    /// <summary>Returns why a server cannot be deleted even without connections, or null if it can.</summary>
    public static string? Unremovable(ServerRuntime s)
    {
        if (s.Config.Pinned)
        {
            return "A rule or another server refers to this server, so only a reload can remove it.";
        }

        if (s.Health.InMaintenance)
        {
            return null;
        }

        return HaproxyTexts.ServerNotInMaintenance;
    }

    /// <summary>Parses the arguments as a server line of that backend.</summary>
    private static ServerConfig Read(BalancerState state, ProxyConfig backend, string name, string[] words)
    {
        var config = state.Config;
        var global = state.Config.Global;
        var context = new LoadingContext(Environment.GetEnvironmentVariable, config.Certificates)
        {
            Words = ["server", name, .. words.Skip(3)], Place = new SourcePlace("", 0), Section = backend.Name,
            AuthorityBase = global.CaBase, CertificateBase = global.CrtBase,
        };
        var settings = new ProxySettings { Mode = backend.Mode };
        var proxy = new ProxyBuilder(backend.Name, backend.Kind, backend.Place, backend.Index, settings);
        proxy.Servers.AddRange(backend.Servers);
        proxy.Udp = backend.Udp;
        var server = HealthCheckParser.WithSection(ServerParser.Dynamic(context, proxy), config.HealthChecks);
        if (server.Protocol == "h2" && backend.Mode != ProxyMode.Http)
        {
            throw new ConfigurationException("This 'proto' does not fit the backend's mode.");
        }

        if (server.Protocol == "fcgi" || server.CheckProtocol == "fcgi")
        {
            if (backend.Servers.FirstOrDefault(s => s.Protocol == server.Protocol) is not { Gateway: not null } other)
            {
                throw new ConfigurationException("FastCGI needs 'proto fcgi', and a backend with such a server.");
            }

            server = server with { Gateway = other.Gateway };
        }

        context.Diagnostics.ForEach(d => state.Console?.Invoke(d.Severity, d.Text));
        return server with
        {
            Tls = new CheckTlsFinisher(context, global).Finish(server, backend.Name, backend.Mode, backend),
        };
    }

    private static int FreeId(ProxyRuntime backend)
    {
        var taken = backend.Servers.Select(s => s.Config.Id).ToHashSet();
        return Enumerable.Range(1, taken.Count + 1).First(id => !taken.Contains(id));
    }

    private static string? TrackProblem(CliContext c, ProxyRuntime own, string track)
    {
        int slash = track.IndexOf('/');
        var backend = slash < 0
            ? own : c.Plane.FindProxy(ProxySide.Backend, track[..slash]);
        if (backend is null)
        {
            return $"'track' names the backend '{track[..slash]}', which does not exist.";
        }

        string wanted = track[(slash + 1)..];
        if (backend.Servers.Find(s => s.Config.Name == wanted) is not { } s)
        {
            return $"'track' names the server '{wanted}', which does not exist.";
        }

        if (s.Config.Dynamic)
        {
            return $"{s.FullName} was added at run time and may be deleted, so it cannot be tracked.";
        }

        if (!s.Config.Check && s.Config.Agent is null && s.Config.Track is null)
        {
            return $"{s.FullName} has neither 'check' nor 'agent-check', so there is nothing to track.";
        }

        return null;
    }

    private static string At(string[] words, int i) => i < words.Length ? words[i] : "";
}
