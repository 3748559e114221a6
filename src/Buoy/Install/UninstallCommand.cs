using System.CommandLine;
using Buoy.Control;
using Buoy.Features.Machine;

namespace Buoy.Install;

/// <summary>
/// <c>buoy uninstall</c>: stops the services and removes what <see cref="InstallList"/> names. Configurations, logs and
/// the cluster's state stay.
/// </summary>
internal static class UninstallCommand
{
    /// <summary>The command exits with 0 if the installation was removed.</summary>
    public static Command Create()
    {
        var prefix = new Option<string>("--prefix")
        {
            Description = "as it was given to buoy install (default: where this program lies)", HelpName = "DIR",
            DefaultValueFactory = static _ => Path.GetDirectoryName(Path.GetDirectoryName(Environment.ProcessPath!))!,
        };
        var root = new Command("uninstall",
            "Stops Buoy's services and removes what buoy install wrote. Configurations, logs and the cluster's state "
                + "stay.")
        {
            prefix,
        };
        root.SetAction(parsed => Uninstall(Path.GetFullPath(parsed.GetValue(prefix)!)));
        return root;
    }

    private static int Uninstall(string prefix)
    {
        string program = $"{prefix}/bin/buoy";
        if (!File.Exists(program))
        {
            return Fail($"nothing to remove: there is no {program} (--prefix DIR, as it was given to buoy install)");
        }

        if (prefix == "/usr" && File.Exists("/var/lib/dpkg/info/buoy.list"))
        {
            return Fail("this program belongs to the package buoy: remove it with apt remove buoy");
        }

        string[] units = [.. ServiceUnits.All(prefix, onCorosync: false, []).Select(static u => u.Name)
            .Where(u => File.Exists($"{prefix}/lib/systemd/system/{u}"))];
        if (MachineSetup.HasSystemd && units.Length > 0
            && !MachineSetup.Do("uninstall", $"stopped {string.Join(", ", units)}",
                ["systemctl", "disable", "--now", .. units]))
        {
            return 1;
        }

        using (var daemon = ControlClient.TryConnect())
        {
            if (daemon is not null)
            {
                return Fail("the cluster daemon still runs: stop it first, so that its resources move to another node");
            }
        }

        if (MachineSetup.HasSystemd && units.Contains("buoy.service")
            && !Agents.DetachedDrain.All(ControlPaths.RunDirectory).All(static kept => kept.End()))
        {
            return Fail("connections still drain on this node: buoy drain lists them");
        }

        int removed = 0;
        foreach (var item in InstallList.All(prefix, InstallPart.All, onCorosync: false, []).Reverse())
        {
            if (Remove(item))
            {
                removed++;
            }
        }

        foreach (string directory in (string[])[$"{prefix}/share/buoy/errors", $"{prefix}/share/buoy",
            $"{prefix}/share/doc/buoy/examples", $"{prefix}/share/doc/buoy", $"{prefix}/lib/pacemaker"])
        {
            RemoveEmpty(directory);
        }

        MachineSetup.ReloadUnits("uninstall");
        Console.WriteLine($"removed {removed} files below {prefix}; configurations, logs and /var/lib/buoy are left");
        return 0;
    }

    private static bool Remove(InstallItem item)
    {
        var file = new FileInfo(item.Path);
        bool ours = item.Kind switch
        {
            ItemKind.Link => file.LinkTarget == item.Text,
            ItemKind.Configuration or ItemKind.Folder => false,
            _ => file.Exists,
        };
        if (ours)
        {
            file.Delete();
            if (File.Exists(item.Path + InstallCommand.Replaced))
            {
                File.Move(item.Path + InstallCommand.Replaced, item.Path);
            }
        }

        return ours;
    }

    private static void RemoveEmpty(string directory)
    {
        if (Directory.Exists(directory) && !Directory.EnumerateFileSystemEntries(directory).Any())
        {
            Directory.Delete(directory);
        }
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy uninstall: {message}");
        return 1;
    }
}
