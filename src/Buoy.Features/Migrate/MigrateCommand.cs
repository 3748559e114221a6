using System.CommandLine;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux.Files;
using Buoy.Service;

namespace Buoy.Features.Migrate;

/// <summary>
/// <c>buoy migrate FILE…</c>: converts a configuration of keepalived or kube-vip into the cluster's files. Without a
/// file, or with a CIB, it reports which parts of a setup of HAProxy, Corosync and Pacemaker would not work.
/// </summary>
internal static class MigrateCommand
{
    /// <summary>
    /// The command exits with 0 if everything was converted, and with 2 if it has reported settings that were not.
    /// </summary>
    public static Command Create()
    {
        var files = new Argument<string[]>("file")
        {
            Description = "each machine's keepalived.conf, the manifest of kube-vip, or a CIB "
                + "(default: this machine's HAProxy, Corosync and Pacemaker)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var into = new Option<string?>("--into")
        {
            Description = "folder for the three files (default: they are printed)", HelpName = "DIR",
        };
        var nodes = new Option<string[]>("--node")
        {
            Description = "a machine of the cluster, once for each", HelpName = "NAME=ADDRESS",
        };
        var keep = new Option<bool>("--keep-haproxy")
        {
            Description = "without a file: prepare to replace HAProxy, which serves only until Buoy's package takes "
                + "over (to go on using HAProxy, see --keep-service)",
        };
        var keepService = new Option<bool>("--keep-service")
        {
            Description = "with keepalived.conf: do not replace your own HAProxy; the cluster only checks it "
                + "(the default with the package buoy-cluster)",
        };
        var stateless = new Option<bool>("--stateless")
        {
            Description = "with keepalived.conf: the service has no data, so it gets the early takeover and drains",
        };
        var kinds = new Option<string[]>("--check")
        {
            Description = $"with keepalived.conf: a check's kind, which is {CheckKinds.Expected}; may be repeated",
            HelpName = "NAME=KIND",
        };
        var apply = new Option<bool>("--apply")
        {
            Description = "convert changed keepalived.conf files again, and apply what differs from the last "
                + "conversion, which is in --into or /etc/corosync. Name the files in the same order as then",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "with --apply: only show the difference" };
        var force = DailyTask.Force("with --apply: also remove floating IPs, and reset values changed by hand");
        var root = new Command("migrate",
            "Prints corosync.conf, haproxy.cfg and cluster.crm of a cluster that does what a keepalived.conf or "
                + "kube-vip's manifest says, and names what is not in them. Without a file, it names what of this "
                + "machine's HAProxy, Corosync and Pacemaker would not work."
                + "\n\nExample: buoy migrate --apply /etc/keepalived/keepalived.conf other.conf")
        {
            files, into, nodes, keep, keepService, stateless, kinds, apply, dryRun, force,
        };
        root.SetAction(p =>
        {
            if (p.GetValue(apply) || p.GetValue(dryRun))
            {
                return DailyTask.Run("migrate", t => Apply(t, p));
            }

            return Migrate(p.GetValue(files) ?? [], p.GetValue(into), p.GetValue(nodes) ?? [],
                p.GetValue(keep), p.GetValue(keepService), p.GetValue(stateless), p.GetValue(kinds) ?? []);
        });
        return root;

        void Apply(DailyTask task, ParseResult p)
        {
            if (Read(p.GetValue(files) ?? []) is not [var first, ..] texts || KubeVipManifest.IsOne(first.Text))
            {
                throw new FormatException("--apply needs each node's keepalived.conf");
            }

            string directory = p.GetValue(into) ?? Path.GetDirectoryName(NodeFiles.Corosync)!;
            new ConversionApply(task, directory, p.GetValue(dryRun), p.GetValue(force))
                .Run(texts, p.GetValue(nodes) ?? [], InstalledStack.Haproxy() with
                {
                    IsStateless = p.GetValue(stateless), Kinds = ParseKinds(p.GetValue(kinds) ?? []),
                });
        }
    }

    private static int Migrate(
        string[] files, string? into, string[] nodes, bool keepsHaproxy, bool keepsService, bool isStateless,
        string[] kinds)
    {
        if (Read(files) is not { } texts)
        {
            return 1;
        }

        try
        {
            bool writes = texts is [var first, ..] && !first.Text.TrimStart().StartsWith('<');
            if (keepsHaproxy && files.Length > 0)
            {
                throw new FormatException("--keep-haproxy takes no file: it prepares to replace this machine's "
                    + "HAProxy. To go on using your own HAProxy, use --keep-service");
            }

            bool asksForFiles = into is not null || nodes.Length > 0;
            if (asksForFiles && !writes)
            {
                throw new FormatException("--into and --node need the file of keepalived or kube-vip");
            }

            if ((keepsService || isStateless || kinds.Length > 0) && (!writes || KubeVipManifest.IsOne(texts[0].Text)))
            {
                throw new FormatException("--check, --keep-service and --stateless need a keepalived.conf");
            }

            if (writes)
            {
                return Deliver(files[0], Plan(texts, nodes, InstalledStack.Haproxy() with
                {
                    IsKept = keepsService || MachineSetup.HasOnlyCluster, IsStateless = isStateless,
                    Kinds = ParseKinds(kinds),
                    AskStateless = new StatelessPrompt().Ask,
                }), into);
            }

            if (files.Length == 0)
            {
                return InstalledStack.Check(keepsHaproxy);
            }

            return texts.Max(static t => InstalledStack.Report(t.Name, InstalledStack.CibProblems(t.Text)));
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException or CibException)
        {
            Console.Error.WriteLine($"buoy migrate: {(files.Length > 0 ? $"{files[0]}: " : "")}{e.Message}");
            return 1;
        }
    }

    private static Dictionary<string, CheckKind> ParseKinds(string[] options)
    {
        Dictionary<string, CheckKind> kinds = [];
        foreach (string option in options)
        {
            if (option.Split('=') is not [var name, var text] || CheckKinds.Parse(text) is not { } kind)
            {
                throw new FormatException($"--check is '{option}', expected NAME=KIND with {CheckKinds.Expected}");
            }

            kinds[name] = kind;
        }

        return kinds;
    }

    /// <summary>Reads the files. If one cannot be read, prints the reason and returns null.</summary>
    private static List<(string Name, string Text)>? Read(string[] files)
    {
        List<(string Name, string Text)> texts = [];
        foreach (string file in files)
        {
            try
            {
                texts.Add((file, InputFile.ReadText(file, CibFile.MaxMebibytes)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                string reason = e switch
                {
                    FileNotFoundException or DirectoryNotFoundException => "no such file",
                    _ when Directory.Exists(file) => "is a directory, expected a file",
                    UnauthorizedAccessException => "permission denied",
                    _ => e.Message,
                };
                Console.Error.WriteLine($"buoy migrate: {file}: {reason}");
                return null;
            }
        }

        return texts;
    }

    private static int Deliver(string file, IMigrationPlan plan, string? into)
    {
        ConversionValidator.Read(plan);
        foreach (var (name, text) in ((string, string)[])
            [("corosync.conf", plan.CorosyncConf), ("haproxy.cfg", plan.HaproxyCfg), ("cluster.crm", plan.ClusterCrm),
            .. plan.BirdConf is { } bird ? [("bird.conf", bird)] : Array.Empty<(string, string)>()])
        {
            if (text.Length == 0)
            {
                Console.Error.WriteLine($"{name}: keepalived balances nothing here; yours stays as it is");
            }
            else if (into is null)
            {
                Console.WriteLine($"# ---- {name} ----\n{text}");
            }
            else
            {
                Write(Path.Combine(Directory.CreateDirectory(into).FullName, name), text, name != "corosync.conf");
            }
        }

        if (into is not null)
        {
            Setup.RingKeySetup.MakeIn(into);
        }

        if (into is not null && plan.HaproxyCfg.Length > 0)
        {
            string written = Path.GetFullPath(Path.Combine(into, "haproxy.cfg"));
            if (written != NodeFiles.Balancer)
            {
                Console.Error.WriteLine($"Copy {written} to {NodeFiles.Balancer} on each node. If that file has "
                    + "listeners already, add the new ones to it.");
            }
        }

        foreach (var (line, text) in plan.Left)
        {
            Console.Error.WriteLine($"{file}{(line > 0 ? $":{line}" : "")}: not carried over: {text}");
        }

        Console.Error.WriteLine(plan.Advice);
        return plan.Left.Any() ? 2 : 0;
    }

    /// <summary>
    /// Writes a file, and keeps a copy of the one that it replaces. Copies from earlier runs are not overwritten.
    /// </summary>
    /// <param name="isSecret">
    /// Whether it may contain passwords, so that a new file must not be readable by other users.
    /// </param>
    internal static void Write(string path, string text, bool isSecret = false)
    {
        if (File.Exists(path) && File.ReadAllText(path) != text)
        {
            string kept = Enumerable.Range(1, int.MaxValue)
                .Select(n => $"{path}.before-migrate{(n > 1 ? $"-{n}" : "")}").First(static p => !Path.Exists(p));
            File.Copy(path, kept);
            Console.Error.WriteLine($"kept the former one as {kept}");
        }

        const UnixFileMode Secret = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        using var file = new StreamWriter(path, new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.Write, UnixCreateMode = isSecret ? Secret : null,
        });
        file.Write(text);
    }

    /// <exception cref="FormatException">A file or a node is wrong.</exception>
    internal static IMigrationPlan Plan(
        IReadOnlyList<(string Name, string Text)> files, string[] nodes, HaproxyService haproxy = default)
    {
        var seen = new HashSet<string>();
        (string, string) ParseNode(string node)
        {
            if (node.Split('=') is [var name, var address] && Uri.CheckHostName(name) == UriHostNameType.Dns
                && KeepalivedFile.ParseAddress(address) is { } ip && seen.Add(name) && seen.Add($"{ip}"))
            {
                return (name, $"{ip}");
            }

            throw new FormatException($"--node is '{node}', expected NAME=ADDRESS, each of them once");
        }

        List<(string, string)> given = [.. nodes.Select(ParseNode)];
        if (!KubeVipManifest.IsOne(files[0].Text))
        {
            var parsed = files.Select((f, i) => (f.Name, Content: Parse(f, i, files[0].Name))).ToList();
            var plan = new KeepalivedPlan([.. parsed], given, haproxy);
            foreach (var (name, content) in parsed)
            {
                KeepalivedFile.RequireUtf8(
                    content, plan.ClusterCrm + plan.HaproxyCfg, name == files[0].Name ? "" : $"{name}: ");
            }

            return plan;
        }

        if (files.Count != 1)
        {
            throw new FormatException($"found {files.Count} files, expected one manifest of kube-vip");
        }

        return new KubeVipPlan(KubeVipManifest.Parse(files[0].Text), given);
    }

    /// <summary>
    /// Parses one keepalived.conf. Error messages begin with the first file's name, so the name of any other file is
    /// added.
    /// </summary>
    private static KeepalivedStatement Parse((string Name, string Text) file, int position, string first)
    {
        try
        {
            var content = KeepalivedFile.Parse(file.Text);
            KeepalivedIncludes.Expand(content, file.Name, first);
            return content;
        }
        catch (FormatException e) when (position > 0)
        {
            throw new FormatException($"{file.Name}: {e.Message}");
        }
    }
}
