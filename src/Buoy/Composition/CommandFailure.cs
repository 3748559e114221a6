using System.ComponentModel;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Shell.Cluster;

namespace Buoy.Composition;

/// <summary>Tells what the input or the machine has caused from a bug, where a command has not caught it.</summary>
internal static class CommandFailure
{
    /// <summary>One line for the operator. Null: it is a bug.</summary>
    public static string? Describe(Exception failure, string[] args) => failure switch
    {
        ArgumentException when args.Contains("") => "an argument is empty, expected a name or a path",

        // The daemons handle what they expect themselves.
        _ when args is ["cluster", ..] or ["kubernetes", "run", ..] => null,
        CibException e => ControlConnection.Explain(e),
        Win32Exception when Control.ControlPaths.IsPod => $"{failure.Message}. Run this on a machine, outside the pod",
        IOException or UnauthorizedAccessException or LinuxException or Win32Exception or InvalidDataException
            or FormatException or CorosyncConfigException or System.Xml.XmlException or System.Text.Json.JsonException
            or System.Security.Cryptography.CryptographicException => failure.Message,
        _ => null,
    };
}
