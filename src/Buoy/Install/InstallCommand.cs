using System.CommandLine;
using System.Text;
using Buoy.Features.Check;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Install;

/// <summary>
/// <c>buoy install --prefix DIR</c>: writes what <see cref="InstallList"/> names; as root also sets up the machine
/// (<see cref="MachineSetup"/>). What is there already and the same is not touched.
/// </summary>
internal static class InstallCommand
{
    /// <summary>The suffix for a file that --force has replaced. <c>buoy uninstall</c> puts the file back.</summary>
    public const string Replaced = ".before-buoy";

    /// <summary>The command exits with 0 if everything was installed, and otherwise with 1.</summary>
    public static Command Create()
    {
        var prefix = new Option<string>(
            "--prefix") { Description = "directory that gets bin/, sbin/, share/ and lib/systemd/system/",
            Required = true, HelpName = "DIR" };
        var staging = new Option<string?>("--destdir")
        {
            Description =
                "put everything below this directory, for a package; the units name the prefix alone (default: "
                    + "$DESTDIR)",
            DefaultValueFactory = static _ => Environment.GetEnvironmentVariable("DESTDIR"), HelpName = "DIR",
        };
        var engine = new Option<string>("--engine")
        {
            Description = "membership layer of buoy.service: the built-in ring, or this node's corosync",
            DefaultValueFactory = static _ => "ring", HelpName = "ring|corosync",
        };
        engine.AcceptOnlyFromAmong("ring", "corosync");
        var part = new Option<string>("--part")
        {
            Description =
                "what to stand in for: HAProxy (balancer), Corosync with Pacemaker and crmsh (cluster), or all",
            DefaultValueFactory = static _ => "all", HelpName = "all|balancer|cluster",
        };
        part.AcceptOnlyFromAmong("all", "balancer", "cluster");
        var force = new Option<bool>("--force")
        {
            Description = "replace other programs' tools and units; buoy uninstall puts them back",
        };
        var root = new Command("install",
            "Installs the program under DIR/bin and a link in DIR/sbin for every program it can act as.")
        {
            prefix, staging, engine, part, force,
        };
        root.SetAction(parsed => Install(
            Path.GetFullPath(parsed.GetValue(prefix)!),
            parsed.GetValue(staging) is { Length: > 0 } s ? Path.GetFullPath(s) : null,
            Enum.Parse<InstallPart>(parsed.GetValue(part)!, ignoreCase: true),
            parsed.GetValue(engine) == "corosync", parsed.GetValue(force)));
        return root;
    }

    private static int Install(string prefix, string? staging, InstallPart part, bool onCorosync, bool force)
    {
        if (prefix.Any(static c => c is '"' or '\'' or '\\' || char.IsControl(c)))
        {
            Console.Error.WriteLine($"buoy install: systemd runs no program in {prefix}; expected a prefix without "
                + "quotes, backslashes and control characters");
            return 1;
        }

        bool machine = staging is not null || ProcessControl.EffectiveUser == 0;
        bool good = true;
        bool unitsChanged = false;
        string present = Path.Join(prefix, "bin", "buoy");
        if (staging is null && machine && File.Exists(present) && !Same(Environment.ProcessPath!, present)
            && UpgradeCheck.Run(Console.Error) != 0)
        {
            Console.Error.WriteLine(
                "buoy install: nothing was changed. Correct the files or stop the service, then install again");
            return 1;
        }

        var rivals = staging is not null || (force && prefix == "/usr") ? [] : MachineSetup.ForeignUnits();
        var items = InstallList.All(prefix, part, onCorosync, rivals)
            .Where(i => machine || i.Path.StartsWith(prefix + "/", StringComparison.Ordinal)).ToList();
        foreach (var item in items)
        {
            string path = staging is null ? item.Path : Path.Join(staging, item.Path);
            Directory.CreateDirectory(item.Kind == ItemKind.Folder ? path : Path.GetDirectoryName(path)!);
            switch (item.Kind)
            {
                case ItemKind.Program:
                    CopyProgram(Environment.ProcessPath!, path);
                    break;
                case ItemKind.Link when staging is null && MachineSetup.WouldRenameRunningUnit(path, item.Text):
                    Console.WriteLine($"{item.Text} runs, so it does not get the name {Path.GetFileName(path)}. "
                        + "For that, stop it and install again");
                    break;
                case ItemKind.Link:
                    good &= Link(path, item.Text, force);
                    break;
                case ItemKind.File:
                    unitsChanged |= Write(path, item.Text) && path.EndsWith(".service", StringComparison.Ordinal);
                    break;
                case ItemKind.Configuration when !File.Exists(path):
                    Write(path, item.Text);
                    break;
            }
        }

        string place = Path.Join(staging, prefix);
        int links = items.Count(i => i.Text == InstallList.LinkTarget);
        Console.WriteLine($"{place}/bin/buoy, {links} links in {place}/sbin, units, manual pages, examples");
        if (staging is not null)
        {
            return good ? 0 : 1;
        }

        if (SystemRequirements.Missing() is { } missing)
        {
            Console.Error.WriteLine($"buoy install: warning: the cluster daemon cannot run on this machine: {missing}");
        }

        if (!machine)
        {
            Console.WriteLine("not root: no accounts, no directories below /etc and /var");
            return good ? 0 : 1;
        }

        good &= MachineSetup.Run(unitsChanged);
        return good ? 0 : 1;
    }

    private static void CopyProgram(string self, string program)
    {
        if (Path.GetFullPath(self) == program || (File.Exists(program) && Same(self, program)))
        {
            return;
        }

        // A running binary cannot be overwritten, but a new file can be renamed over it.
        using var source = File.OpenRead(self);
        AtomicFile.Write(program, file =>
        {
            File.SetUnixFileMode(file.SafeFileHandle, File.GetUnixFileMode(self));
            source.CopyTo(file);
        });
    }

    private static bool Same(string one, string other)
    {
        return new FileInfo(one).Length == new FileInfo(other).Length
            && File.ReadAllBytes(one).AsSpan().SequenceEqual(File.ReadAllBytes(other));
    }

    private static bool Link(string link, string target, bool force)
    {
        var there = new FileInfo(link);
        if (there.LinkTarget == target)
        {
            return true;
        }

        if ((there.Exists || there.LinkTarget is not null) && !force)
        {
            Console.Error.WriteLine(
                $"buoy install: {link} exists and is not ours: left as it is (--force replaces it)");
            return false;
        }

        if (there.Exists || there.LinkTarget is not null)
        {
            File.Move(link, link + Replaced, overwrite: true);
        }

        File.CreateSymbolicLink(link, target);
        return true;
    }

    /// <summary>Writes the file. Returns false if it already had that content.</summary>
    private static bool Write(string path, string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        if (File.Exists(path) && File.ReadAllBytes(path).AsSpan().SequenceEqual(bytes))
        {
            return false;
        }

        File.WriteAllBytes(path, bytes);
        return true;
    }
}
