using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>Resolves the names that rules refer to, once all sections have been read.</summary>
internal sealed class RuleFinisher(
    LoadingContext context, IReadOnlyList<ProxyBuilder> proxies, IReadOnlyList<UserListParser> userLists)
{
    private readonly ProxyIndex _byName = new(proxies);

    /// <summary>
    /// The global index of each section's first server, which is the number of servers in earlier sections.
    /// </summary>
    private readonly int[] _firstServers = FirstServers(proxies);

    private static int[] FirstServers(IReadOnlyList<ProxyBuilder> proxies)
    {
        int[] first = new int[proxies.Count];
        for (int i = 1; i < first.Length; i++)
        {
            first[i] = first[i - 1] + proxies[i - 1].Servers.Count;
        }

        return first;
    }

    public void Finish()
    {
        foreach (var pending in context.Rules.Pending)
        {
            context.Quic.Resolve(pending.Context.Place, () => Resolve(pending));
        }

        foreach (var proxy in proxies)
        {
            WarnOfHttpRules(proxy);
            Backends(proxy);
            Servers(proxy);
            ErrorGroups(proxy);
            ErrorFiles(proxy);
            Tracks(proxy);
        }

        foreach (var later in context.Rules.Later)
        {
            if (later(proxies) is { } problem)
            {
                context.Add(Severity.Alert, problem);
            }
        }
    }

    private void WarnOfHttpRules(ProxyBuilder proxy)
    {
        var r = proxy.Settings.Rules;
        if (_byName.MaySeeHttp(proxy))
        {
            return;
        }

        if (r.MonitorUri is not null && proxy.HasFrontend)
        {
            context.Add(Severity.Warning,
                $"config : {proxy.TypeName} '{proxy.Name}' does not serve its monitor-uri without 'mode http'.");
        }

        foreach (var (name, count) in ((string, int)[])[
            ("http-request", r.Request.Count), ("http-response", r.Response.Count),
            ("http-after-response", r.AfterResponse.Count), ("redirect", r.Redirect.Count)])
        {
            if (count > 0)
            {
                context.Add(Severity.Warning,
                    $"config : the '{name}' rules of {proxy.TypeName} '{proxy.Name}' never run without 'mode http'.");
            }
        }
    }

    private void Resolve(PendingArgument p)
    {
        string name = p.Argument.Text;
        switch (p.Argument.Type)
        {
            case ArgumentType.Backend or ArgumentType.Frontend:
                bool backend = p.Argument.Type == ArgumentType.Backend;
                if (name.Length == 0 && p.Context.Defaults is ProxySettings defaults)
                {
                    p.Argument.Index = SampleArgument.ThisProxy;
                    if (context.Rules.DefaultsUsers.TryGetValue(defaults, out var user)
                        && user == (backend ? ProxyKind.Frontend : ProxyKind.Backend))
                    {
                        Problem(p, $"proxy '{p.Context.Proxy}', referenced",
                            $", has not {(backend ? "backend" : "frontend")} capability");
                    }

                    break;
                }

                string wanted = name.Length == 0 ? p.Context.Proxy : name;
                var proxy = backend ? _byName.Backend(wanted) : _byName.Frontend(wanted);
                p.Argument.Index = proxy?.Index ?? -1;
                if (proxy is null)
                {
                    Problem(p, $"unable to find {(backend ? "backend" : "frontend")} '{wanted}' referenced");
                }

                break;
            case ArgumentType.Server:
                Server(p, name);
                break;
            case ArgumentType.UserList:
                var list = userLists.FirstOrDefault(u => u.Name == name);
                p.Argument.Resolved = list?.Build();
                if (list is null)
                {
                    Problem(p, name.Length == 0 ? "missing userlist name"
                        : $"unable to find userlist '{name}' referenced");
                }

                break;
            case ArgumentType.Table:
                if (name.Length == 0 && p.Context.Defaults is not null)
                {
                    Problem(p, "table name must be set");
                    break;
                }

                string tableName = name.Length == 0 ? p.Context.Proxy : name;
                p.Argument.Index = context.Rules.FindTable(proxies, tableName).Index;
                if (p.Argument.Index < 0)
                {
                    Problem(p, $"unable to find table '{tableName}' referenced");
                }

                break;
        }
    }

    private void Server(PendingArgument p, string name)
    {
        int slash = name.IndexOf('/');
        if (slash < 0 && p.Context.Defaults is not null)
        {
            Problem(p, "backend name must be set");
            return;
        }

        string section = slash < 0 ? p.Context.Proxy : name[..slash];
        string server = slash < 0 ? name : name[(slash + 1)..];
        var proxy = slash < 0 ? _byName.Any(section) : _byName.Backend(section);
        if (proxy is null)
        {
            Problem(p, $"unable to find proxy '{section}' referenced");
            return;
        }

        int at = proxy.Servers.FindIndex(s => s.Name == server);
        if (at < 0)
        {
            Problem(p, $"proxy '{section}' has no server '{server}', which is named");
            return;
        }

        proxy.Servers[at] = proxy.Servers[at] with { Pinned = true };
        p.Argument.Index = _firstServers[proxy.Index] + at;
    }

    private void Problem(PendingArgument p, string what, string tail = "")
    {
        bool acl = p.Context.What == AclParser.What;
        string kind = acl ? "ACL keyword" : "sample fetch keyword";
        string keyword = p.Converter is null ? $"{kind} '{p.Fetch}'"
            : $"conversion keyword '{p.Converter}' for {kind} '{p.Fetch}'";
        context.Add(Severity.Alert, $"config : parsing [{p.Context.Place}]: {what} in arg {p.Position} of {keyword}"
            + $"{(acl ? "" : $" in {p.Context.What}")} in proxy '{p.Context.Proxy}'{tail}.");
    }

    private void Backends(ProxyBuilder proxy)
    {
        foreach (var rule in proxy.Settings.Rules.Backends)
        {
            if (rule.Format is not null)
            {
                continue;
            }

            var target = _byName.Backend(rule.Name);
            if (target is null)
            {
                context.Add(Severity.Alert,
                    $"config : Proxy '{proxy.Name}': use_backend names the backend '{rule.Name}', which does not "
                    + "exist.");
            }
            else if (target.Settings.Mode != proxy.Settings.Mode
                && !(proxy.Settings.Mode == ProxyMode.Tcp && target.Settings.Mode == ProxyMode.Http))
            {
                context.Add(Severity.Alert,
                    $"config : {proxy.TypeName} '{proxy.Name}' ({proxy.Place}) is in mode {Mode(proxy)}, but "
                    + $"use_backend names {target.TypeName} '{target.Name}' ({target.Place}) in mode {Mode(target)}. "
                    + "Give both the same 'mode'.");
            }
            else
            {
                rule.Backend = target.Index;
            }
        }
    }

    /// <summary>
    /// Checks the track-sc rules: the table must exist, the key must be convertible to the table's type, and a key from
    /// the request's contents needs an inspect-delay.
    /// </summary>
    private void Tracks(ProxyBuilder proxy)
    {
        var r = proxy.Settings.Rules;
        foreach (var rule in (Rule[])[.. r.Connection, .. r.Session, .. r.Content, .. r.Request, .. r.Response])
        {
            if (rule.Action is not TrackAction track)
            {
                continue;
            }

            string name = track.TableName ?? proxy.Name;
            var (index, table) = context.Rules.FindTable(proxies, name);
            if (table is null)
            {
                context.Add(Severity.Alert,
                    $"config : Proxy '{proxy.Name}': {track.Name} names the table '{name}', which does not exist.");
                continue;
            }

            track.Table = track.TableName is null ? -1 : index;
            if (!SampleCasts.Possible(track.Key.Type, StickTables.StickKeys.TypeOf(table.Type)))
            {
                context.Add(Severity.Alert,
                    $"config : Proxy '{proxy.Name}': the sample of {track.Name} cannot be converted to a key of the "
                    + $"table '{name}'.");
            }
        }

        if (r.InspectDelay == 0 && r.Content.Exists(c => c.Action is TrackAction track && NeedsRequest(track.Key)))
        {
            context.Add(Severity.Warning,
                $"config : {proxy.TypeName} '{proxy.Name}' : a track-sc rule reads the request without waiting for it, "
                + "so it misses some clients. Add 'tcp-request inspect-delay'.");
        }
    }

    private static bool NeedsRequest(SampleExpression key) => key.Fetch.Source is SampleSource.RequestBuffer
        or SampleSource.RequestHeaders or SampleSource.EitherBuffer or SampleSource.EitherHeaders;

    private static string Mode(ProxyBuilder p) => p.Settings.Mode == ProxyMode.Tcp ? "tcp" : "http";

    private void Servers(ProxyBuilder proxy)
    {
        int first = _firstServers[proxy.Index];
        foreach (var rule in proxy.Settings.Rules.Servers)
        {
            if (rule.Format is not null)
            {
                continue;
            }

            int at = proxy.Servers.FindIndex(s => s.Name == rule.Name);
            if (at < 0)
            {
                context.Add(Severity.Alert,
                    $"config : {proxy.TypeName} '{proxy.Name}' : use-server names the server '{rule.Name}', which does "
                    + "not exist.");
            }
            else
            {
                proxy.Servers[at] = proxy.Servers[at] with { Pinned = true };
            }

            rule.Server = first + at;
        }
    }

    private void ErrorGroups(ProxyBuilder proxy)
    {
        foreach (var reference in proxy.Settings.Rules.ErrorGroups)
        {
            if (!context.Rules.ErrorGroups.TryGetValue(reference.Name, out var pages))
            {
                context.Add(Severity.Alert,
                    $"config : proxy '{proxy.Name}': unknown http-errors section '{reference.Name}' (at "
                        + $"{reference.Place}).");
                continue;
            }

            foreach (var (status, page) in pages)
            {
                if (reference.Concerns(status))
                {
                    proxy.Settings.Rules.Errors[status] = page;
                    proxy.Settings.ErrorFiles.Remove(status);
                }
            }
        }
    }

    /// <summary>
    /// Converts the errorfiles of a section with rules to replies, because such a section sends its errors as replies.
    /// </summary>
    private static void ErrorFiles(ProxyBuilder proxy)
    {
        if (!proxy.Settings.Rules.Any)
        {
            return;
        }

        foreach (var (status, content) in proxy.Settings.ErrorFiles)
        {
            var page = content.Length == 0 ? Reply.Nothing : Reply.FromFile(content);
            if (page is not null)
            {
                proxy.Settings.Rules.Errors[status] = page;
            }
        }
    }
}
