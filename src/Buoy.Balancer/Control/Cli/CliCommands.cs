using System.Text;

namespace Buoy.Balancer.Control.Cli;

/// <summary>An answer: its text, and a severity where it is a message rather than a dump.</summary>
public readonly record struct CliReply(string Text, int? Severity = null)
{
    /// <summary>
    /// What follows <see cref="Text"/>, where it may be too long to be copied once more; null = nothing.
    /// </summary>
    internal StringBuilder? Long { get; init; }

    /// <summary>Nothing to say.</summary>
    public static CliReply Done { get; } = new("");

    /// <summary>An error, ended by the newline that messages have.</summary>
    public static CliReply Error(string text) => new(text + "\n", 3);

    /// <summary>Information.</summary>
    public static CliReply Note(string text) => new(text + "\n", 6);
}

/// <summary>What a command works with.</summary>
public sealed record CliContext(ControlPlane Plane, CliSession Session);

/// <summary>The table of the runtime API's commands, its help and its search.</summary>
public static class CliCommands
{
    /// <summary>Suggestions at most after an unknown command.</summary>
    private const int MaxSuggestions = 5;

    private sealed record Command(
        string Words, string Usage, string Help, CliLevel Level, Func<CliContext, string[], CliReply> Run)
    {
        public string[] Path { get; } = Words.Split(' ');
    }

    private static readonly CliAuthorities Authorities = new("ca-file", "CA"), Revocations = new("crl-file", "CRL");

    /// <summary>Those that came after 2.6. The whole list stays that release's; <c>help WORD</c> finds them.</summary>
    private static readonly Command[] Newer =
    [
        New("acme renew", "acme renew <certfile>", "ask the authority for a certificate now", CliLevel.Admin,
            CliAcme.Renew),
        New("acme status", "acme status", "show certificates that authorities give", CliLevel.User, CliAcme.Status),
        New("add ssl ca-file", "add ssl ca-file <cafile> <payload>", "add a certificate to a CA file", CliLevel.Admin,
            Authorities.Set),
        New("dump ssl cert", "dump ssl cert <certfile>", "print a certificate with its key", CliLevel.Admin,
            CliServedCertificates.Dump),
        New("echo", "echo <text>", "print the text", CliLevel.User, (_, w) => new(string.Join(' ', w[1..]))),
        New("show ssl ocsp-updates", "show ssl ocsp-updates", "show how OCSP responses are renewed", CliLevel.Operator,
            CliStatuses.Updates),
        New("show ssl sni", "show ssl sni [-f <fe>] [-A] [-t <time>]", "list names and their certificates",
            CliLevel.Operator, CliServedCertificates.Names),
        New("update ssl ocsp-response", "update ssl ocsp-response <certfile>", "ask for an OCSP response now",
            CliLevel.Admin, CliStatuses.Update),
        New("wait", "wait {-h|<delay_ms>} cond [args...]", "wait the specified delay or condition (-h to see list)",
            CliLevel.User, CliWait.Run),
    ];

    private static readonly Command[] All = Sorted(
    [
        .. Newer,
        New("abort ssl ca-file", "abort ssl ca-file <cafile>", "abort a transaction for a CA file", CliLevel.Admin,
            Authorities.Abort),
        New("abort ssl cert", "abort ssl cert <certfile>", "abort a transaction for a certificate file",
            CliLevel.Admin, CliCertificates.Abort),
        New("abort ssl crl-file", "abort ssl crl-file <crlfile>", "abort a transaction for a CRL file",
            CliLevel.Admin, Revocations.Abort),
        New("add ssl crt-list", "add ssl crt-list <list> <cert> [opts]*",
            "add to crt-list file <list> a line <cert> or a payload", CliLevel.Admin, CliCertificateLists.Add),
        New("commit ssl ca-file", "commit ssl ca-file <cafile>", "commit a CA file", CliLevel.Admin,
            Authorities.Commit),
        New("commit ssl cert", "commit ssl cert <certfile>", "commit a certificate file", CliLevel.Admin,
            CliCertificates.Commit),
        New("commit ssl crl-file", "commit ssl crl-file <crlfile>", "commit a CRL file", CliLevel.Admin,
            Revocations.Commit),
        New("del ssl cert", "del ssl cert <certfile>", "delete an unused certificate file", CliLevel.Admin,
            CliCertificates.Delete),
        New("del ssl crt-list", "del ssl crt-list <list> <cert[:line]>",
            "delete a line <cert> from crt-list file <list>", CliLevel.Admin, CliCertificateLists.Delete),
        New("new ssl cert", "new ssl cert <certfile>",
            "create a new certificate file to be used in a crt-list or a directory", CliLevel.Admin,
            CliCertificates.New),
        New("del ssl ca-file", "del ssl ca-file <cafile>", "delete an unused CA file", CliLevel.Admin,
            Authorities.Delete),
        New("del ssl crl-file", "del ssl crl-file <crlfile>", "delete an unused CRL file", CliLevel.Admin,
            Revocations.Delete),
        New("new ssl ca-file", "new ssl ca-file <cafile>", "create a new CA file to be used in a crt-list",
            CliLevel.Admin, Authorities.New),
        New("new ssl crl-file", "new ssl crlfile <crlfile>", "create a new CRL file to be used in a crt-list",
            CliLevel.Admin, Revocations.New),
        New("set ssl ocsp-response", "set ssl ocsp-response <resp|payload>",
            "update a certificate's OCSP Response from a base64-encode DER", CliLevel.Admin, CliStatuses.Set),
        New("set ssl tls-key", "set ssl tls-key [id|file] <key>",
            "set the next TLS key for the <id> or <file> listener to <key>", CliLevel.Admin, CliTicketKeys.Set),
        New("show ssl ocsp-response", "show ssl ocsp-response [id]",
            "display the IDs of the OCSP responses used in memory, or the details of a single OCSP response",
            CliLevel.Operator, CliStatuses.Show),
        New("show tls-keys", "show tls-keys [id|*]",
            "show tls keys references or dump tls ticket keys when id specified", CliLevel.Operator,
            CliTicketKeys.Show),
        New("set ssl ca-file", "set ssl ca-file <cafile> <payload>", "replace a CA file", CliLevel.Admin,
            Authorities.Set),
        New("set ssl cert", "set ssl cert <certfile> <payload>", "replace a certificate file", CliLevel.Admin,
            CliCertificates.Set),
        New("set ssl crl-file", "set ssl crl-file <crlfile> <payload>", "replace a CRL file", CliLevel.Admin,
            Revocations.Set),
        New("show ssl ca-file", "show ssl ca-file [<cafile>[:<index>]]",
            "display the SSL CA files used in memory, or the details of a <cafile>, or a single certificate of index "
            + "<index> of a CA file <cafile>", CliLevel.User, Authorities.Show),
        New("show ssl cert", "show ssl cert [<certfile>]",
            "display the SSL certificates used in memory, or the details of a file", CliLevel.User,
            CliCertificates.Show),
        New("show ssl crl-file", "show ssl crl-file [<crlfile[:<index>>]]",
            "display the SSL CRL files used in memory, or the details of a <crlfile>, or a single CRL of index "
            + "<index> of CRL file <crlfile>", CliLevel.User, Revocations.Show),
        New("show ssl crt-list", "show ssl crt-list [-n] [<list>]",
            "show the list of crt-lists or the content of a crt-list file <list>", CliLevel.User,
            CliCertificateLists.Show),
        New("add acl", "add acl [@<ver>] <acl> <pattern>", "add an acl entry", CliLevel.Admin,
            (c, w) => CliMaps.Add(c, w, map: false)),
        New("add map", "add map [@<ver>] <map> <key> <val>", "add a map entry (payload supported instead of key/val)",
            CliLevel.Admin, (c, w) => CliMaps.Add(c, w, map: true)),
        New("add server", "add server <bk>/<srv>", "create a new server", CliLevel.Admin,
            (c, w) => CliDynamic.Add(c, w)),
        New("del server", "del server <bk>/<srv>", "remove a dynamically added server", CliLevel.Admin,
            CliDynamic.Delete),
        New("clear acl", "clear acl [@<ver>] <acl>", "clear the contents of this acl", CliLevel.Admin,
            (c, w) => CliMaps.Clear(c, w, map: false)),
        New("clear map", "clear map [@<ver>] <map>", "clear the contents of this map", CliLevel.Admin,
            (c, w) => CliMaps.Clear(c, w, map: true)),
        New("commit acl", "commit acl @<ver> <acl>", "commit the ACL at this version", CliLevel.Admin,
            (c, w) => CliMaps.Commit(c, w, map: false)),
        New("commit map", "commit map @<ver> <map>", "commit the map at this version", CliLevel.Admin,
            (c, w) => CliMaps.Commit(c, w, map: true)),
        New("del acl", "del acl <acl> [<key>|#<ref>]", "delete acl entries matching <key>", CliLevel.Admin,
            (c, w) => CliMaps.Delete(c, w, map: false)),
        New("del map", "del map <map> [<key>|#<ref>]", "delete map entries matching <key>", CliLevel.Admin,
            (c, w) => CliMaps.Delete(c, w, map: true)),
        New("get acl", "get acl <acl> <value>", "report the patterns matching a sample for an ACL", CliLevel.User,
            (c, w) => CliMaps.Get(c, w, map: false)),
        New("get map", "get map <acl> <value>", "report the keys and values matching a sample for a map", CliLevel.User,
            (c, w) => CliMaps.Get(c, w, map: true)),
        New("prepare acl", "prepare acl <acl>", "prepare a new version for atomic ACL replacement", CliLevel.Admin,
            (c, w) => CliMaps.Prepare(c, w, map: false)),
        New("prepare map", "prepare map <acl>", "prepare a new version for atomic map replacement", CliLevel.Admin,
            (c, w) => CliMaps.Prepare(c, w, map: true)),
        New("set map", "set map <map> [<key>|#<ref>] <value>", "modify a map entry", CliLevel.Admin, CliMaps.Set),
        New("show acl", "show acl [@<ver>] <acl>]", "report available acls or dump an acl's contents", CliLevel.User,
            (c, w) => CliMaps.Show(c, w, map: false)),
        New("show map", "show map [@ver] [map]", "report available maps or dump a map's contents", CliLevel.User,
            (c, w) => CliMaps.Show(c, w, map: true)),
        New("clear counters", "clear counters [all]", "clear max statistics counters (or all counters)",
            CliLevel.Operator, CliSet.ClearCounters),
        New("clear table", "clear table <table> [<filter>]*",
            "remove an entry from a table (filter: data/key)", CliLevel.Admin, CliTables.Clear),
        New("disable agent", "disable agent", "disable agent checks", CliLevel.Admin, (c, w) =>
            CliAgent.Enable(c, w, false)),
        New("disable dynamic-cookie backend", "disable dynamic-cookie backend <bk>",
            "disable dynamic cookies on a specific backend",
            CliLevel.Admin, (c, w) => CliCookies.Enable(c, w, on: false)),
        New("enable dynamic-cookie backend", "enable dynamic-cookie backend <bk>",
            "enable dynamic cookies on a specific backend",
            CliLevel.Admin, (c, w) => CliCookies.Enable(c, w, on: true)),
        New("set dynamic-cookie-key backend", "set dynamic-cookie-key backend <bk> <k>",
            "change a backend secret key for dynamic cookies",
            CliLevel.Admin, CliCookies.SetKey),
        New("get var", "get var <name>", "retrieve contents of a process-wide variable", CliLevel.User,
            CliVariables.Get),
        New("set var", "set var <name> <expr>", "set variable from an expression", CliLevel.Admin, CliVariables.Set),
        New("disable frontend", "disable frontend <frontend>", "temporarily disable specific frontend", CliLevel.Admin,
            CliSet.DisableFrontend),
        New("disable health", "disable health", "disable health checks", CliLevel.Admin, (c, w) =>
            CliSet.Health(c, w, false)),
        New("disable server", "disable server (DEPRECATED)",
            "disable a server for maintenance (use 'set server' instead)",
            CliLevel.Admin, (c, w) => CliSet.Server(c, ["", "", At(w, 2), "state", "maint"])),
        New("enable agent", "enable agent", "enable agent checks", CliLevel.Admin, (c, w) =>
            CliAgent.Enable(c, w, true)),
        New("enable frontend", "enable frontend <frontend>", "re-enable specific frontend", CliLevel.Admin,
            CliSet.EnableFrontend),
        New("enable health", "enable health", "enable health checks", CliLevel.Admin, (c, w) =>
            CliSet.Health(c, w, true)),
        New("enable server", "enable server  (DEPRECATED)", "enable a disabled server (use 'set server' instead)",
            CliLevel.Admin, (c, w) => CliSet.EnableServer(c, w)),
        New("experimental-mode", "experimental-mode [on|off]", "enable experimental mode", CliLevel.Admin,
            CliProcess.Mode),
        New("expert-mode", "expert-mode [on|off]", "enable expert mode", CliLevel.Admin, CliProcess.Mode),
        New("get weight", "get weight <bk>/<srv>", "report a server's current weight", CliLevel.User, CliSet.GetWeight),
        New("operator", "operator", "lower the level of the current CLI session to operator", CliLevel.Operator,
            (c, _) => Lower(c, CliLevel.Operator)),
        New("set maxconn frontend", "set maxconn frontend <frontend> <value>", "change a frontend's maxconn setting",
            CliLevel.Admin, CliSet.MaxConnFrontend),
        New("set maxconn global", "set maxconn global <value>", "change the per-process maxconn setting",
            CliLevel.Admin, CliSet.MaxConnGlobal),
        New("set maxconn server", "set maxconn server <bk>/<srv>", "change a server's maxconn setting",
            CliLevel.Admin, CliSet.MaxConnServer),
        New("set profiling", "set profiling <what> {auto|on|off}", "enable/disable resource profiling (tasks,memory)",
            CliLevel.Admin, CliProfiling.Set),
        New("show profiling", "show profiling [<what>|<#lines>|byaddr]*",
            "show profiling state (all,status,tasks,memory)",
            CliLevel.User, CliProfiling.Show),
        New("show startup-logs", "show startup-logs", "report logs emitted during HAProxy startup", CliLevel.User,
            CliProfiling.StartupLogs),
        New("show tasks", "show tasks", "show running tasks", CliLevel.User, CliProfiling.Tasks),
        New("set rate-limit", "set rate-limit <setting> <value>", "change a rate limiting value", CliLevel.Admin,
            CliProcess.RateLimit),
        New("set server", "set server <bk>/<srv> [opts]", "change a server's state, weight, address or ssl",
            CliLevel.Admin, CliSet.Server),
        New("set severity-output", "set severity-output [none|number|string]",
            "set presence of severity level in feedback information",
            CliLevel.User, CliSet.SeverityOutput),
        New("set table", "set table <table> key <k> [data.* <v>]*", "update or create a table entry's data",
            CliLevel.Admin, CliTables.Set),
        New("set timeout", "set timeout [cli] <delay>", "change a timeout setting", CliLevel.User, CliSet.Timeout),
        New("set weight", "set weight <bk>/<srv>  (DEPRECATED)", "change a server's weight (use 'set server' instead)",
            CliLevel.Admin, (c, w) => CliSet.Server(c, ["", "", At(w, 2), "weight", At(w, 3)])),
        New("show activity", "show activity", "show per-thread activity stats (for support/developers)",
            CliLevel.Operator, CliShow.Activity),
        New("show backend", "show backend", "list backends in the current running config", CliLevel.User,
            CliShow.Backend),
        New("show cache", "show cache", "show cache status", CliLevel.User, CliCache.Show),
        New("show cli level", "show cli level", "display the level of the current CLI session", CliLevel.User,
            CliShow.Level),
        New("show cli sockets", "show cli sockets", "dump list of cli sockets", CliLevel.User, CliShow.Sockets),
        New("show env", "show env [var]", "dump environment variables known to the process", CliLevel.Operator,
            CliShow.Environment),
        New("show errors", "show errors [<px>] [request|response]",
            "report last request and/or response errors for each proxy",
            CliLevel.Operator, CliErrors.Show),
        New("show fd", "show fd [num]", "dump list of file descriptors in use or a specific one", CliLevel.Operator,
            CliProcess.Descriptors),
        New("show events", "show events [<sink>] [-w] [-n]", "show event sink state", CliLevel.Operator,
            CliEvents.Show),
        New("show info", "show info [desc|json|typed|float]*", "report information about the running process",
            CliLevel.User, CliShow.Info),
        New("show libs", "show libs", "show loaded object files and libraries", CliLevel.Operator,
            CliProcess.Libraries),
        New("show peers", "show peers [dict|-] [section]",
            "dump some information about all the peers or this peers section",
            CliLevel.User, CliPeers.Show),
        New("show pools", "show pools", "report information about the memory pools usage", CliLevel.User,
            CliShow.Pools),
        New("show resolvers", "show resolvers [id]",
            "dumps counters from all resolvers section and associated name servers",
            CliLevel.User, CliShow.Resolvers),
        New("show servers conn", "show servers conn [<backend>]",
            "dump server connections status (all or for a single backend)",
            CliLevel.User, CliShow.ServersConn),
        New("show servers state", "show servers state [<backend>]",
            "dump volatile server information (all or for a single backend)",
            CliLevel.User, CliShow.ServersState),
        New("show schema json", "show schema json", "report schema used for stats", CliLevel.User, CliProcess.Schema),
        New("show sess", "show sess [id]", "report the list of current sessions or dump this exact session",
            CliLevel.Operator, CliSessions.Show),
        New("show stat", "show stat [desc|json|no-maint|typed|up]*", "report counters for each proxy and server",
            CliLevel.User, CliShow.Stat),
        New("show table", "show table <table> [<filter>]*",
            "report table usage stats or dump this table's contents (filter: data/key)", CliLevel.User, CliTables.Show),
        New("show threads", "show threads", "show some threads debugging information", CliLevel.Operator,
            CliProcess.Threads),
        New("show version", "show version", "show version of the current process", CliLevel.User, CliShow.Version),
        New("shutdown frontend", "shutdown frontend <frontend>", "stop a specific frontend", CliLevel.Admin,
            CliSet.ShutdownFrontend),
        New("shutdown session", "shutdown session [id]", "kill a specific session", CliLevel.Admin,
            CliSessions.Shutdown),
        New("shutdown sessions server", "shutdown sessions server <bk>/<srv>", "kill sessions on a server",
            CliLevel.Admin, CliSet.ShutdownSessions),
        New("user", "user", "lower the level of the current CLI session to user", CliLevel.User, (c, _) =>
            Lower(c, CliLevel.User)),
        New("help", "help [<command>]", "list matching or all commands", CliLevel.User, (_, w) => Help(w)),
        New("prompt", "prompt", "toggle interactive mode with prompt", CliLevel.User, (c, _) => Prompt(c)),
        New("quit", "quit", "disconnect", CliLevel.User, (_, _) => CliReply.Done),
    ]);

    /// <summary>Those that only work once a mode is on are not offered, as in the original.</summary>
    private static Command[] Shown =>
        [.. All.Where(c => c.Words is not ("experimental-mode" or "expert-mode" or "set var")).Except(Newer)];

    private static string[] Always => ["help", "prompt", "quit"];

    /// <summary>Runs one command.</summary>
    public static CliReply Run(CliContext context, string[] words) => Run(context, words, context.Plane.Cli.Replica);

    /// <summary>Runs a command that the other nodes know of already.</summary>
    internal static CliReply RunHere(CliContext context, string[] words) => Run(context, words, null);

    private static CliReply Run(CliContext context, string[] words, Replication.RuntimeReplica? replica)
    {
        var found =
            All.FirstOrDefault(
                c => words.Length >= c.Path.Length && c.Path.AsSpan().SequenceEqual(words.AsSpan(0, c.Path.Length)));
        if (found is null)
        {
            return CliReply.Note(Unknown(words).TrimEnd('\n'));
        }

        if (context.Session.Level < found.Level)
        {
            return CliReply.Error("Permission denied");
        }

        try
        {
            return replica?.Run(context, words, found.Run) ?? found.Run(context, words);
        }
        catch (Exception e)
        {
            // A fault of one command must not end the connections of everybody.
            context.Plane.State.Console?.Invoke(
                Language.Severity.Alert, $"Internal error in the command '{found.Words}': {e}");
            return CliReply.Error($"Internal error: {e.Message}");
        }
    }

    private static Command New(
        string words, string usage, string help, CliLevel level, Func<CliContext, string[], CliReply> run) =>
        new(words, usage, help, level, run);

    private static string At(string[] words, int i) => i < words.Length ? words[i] : "";

    private static CliReply Lower(CliContext c, CliLevel level)
    {
        c.Session.Level = (CliLevel)Math.Min((int)c.Session.Level, (int)level);
        return CliReply.Done;
    }

    private static CliReply Prompt(CliContext c)
    {
        c.Session.TogglePrompt();
        return CliReply.Done;
    }

    /// <summary>
    /// In the order of the alphabet, as the original lists them; those that are always there come last.
    /// </summary>
    private static Command[] Sorted(Command[] commands) =>
        [.. commands.OrderBy(c => Always.Contains(c.Words)).ThenBy(c => c.Words, StringComparer.Ordinal)];

    private static CliReply Help(string[] words)
    {
        var wanted = words.Length > 1 ? Matching(words[1..]) : Shown;
        return new CliReply(List("The following commands are valid at this level:", wanted));
    }

    private static string Unknown(string[] words)
    {
        // What shares no letter with any command is near to none.
        string text = string.Concat(words);
        var near = All.Any(c => c.Words.AsSpan().IndexOfAny(text) >= 0) ? Matching(words) : [];
        return near.Count == 0
            ? List("Unknown command. Please enter one of the following commands only:", Shown)
            : List("Unknown command, but maybe one of the following ones is a better match:", near);
    }

    private static string List(string title, IReadOnlyList<Command> commands)
    {
        var s = new StringBuilder(title).Append('\n');
        foreach (var c in commands.Concat(All.Where(a => Always.Contains(a.Words))).Distinct())
        {
            s.Append("  ").Append(c.Usage.PadRight(40)).Append(": ").Append(c.Help).Append('\n');
        }

        return s.ToString();
    }

    /// <summary>Commands that begin with these words, or else the nearest by letters changed.</summary>
    private static IReadOnlyList<Command> Matching(string[] words)
    {
        string text = string.Join(' ', words);
        var begin = All.Where(c => c.Words.StartsWith(text, StringComparison.Ordinal)).ToList();
        if (begin.Count > 0)
        {
            return begin;
        }

        return [.. All.Except(Newer).Select(c => (Command: c, Distance: Distance(c.Path, words)))
            .OrderBy(x => x.Distance).Take(MaxSuggestions)
            .Select(x => x.Command)];
    }

    /// <summary>Letters to change between a command and the words that stand at its place.</summary>
    private static int Distance(string[] path, string[] words)
    {
        string a = string.Join(' ', path), b = string.Join(' ', words.Take(path.Length));
        int[] previous = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            var row = new int[b.Length + 1];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                row[j] =
                    Math.Min(Math.Min(row[j - 1], previous[j]) + 1, previous[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1));
            }

            previous = row;
        }

        return previous[^1];
    }
}
