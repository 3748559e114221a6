using System.ComponentModel;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Membership.Configuration;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Floor;

/// <summary>
/// Classifies an exception that a command did not catch: either the input or the machine caused it, or it is a bug.
/// </summary>
internal static class CommandFailure
{
    /// <summary>Returns a one-line message for the operator, or null if the exception is a bug.</summary>
    public static string? Describe(Exception failure, string[] args) => failure switch
    {
        ArgumentException when args.Contains("") => "an argument is empty, expected a name or a path",

        // The daemons catch the errors that they expect, so any other is a bug.
        _ when args is ["cluster", ..] or ["kubernetes", "run", ..] => null,
        CibException e => ControlConnection.Explain(e),
        Win32Exception when Control.ControlPaths.IsPod => $"{failure.Message}. Run this on a machine, outside the pod",
        IOException or UnauthorizedAccessException or LinuxException or Win32Exception or InvalidDataException
            or FormatException or CorosyncConfigException or System.Xml.XmlException or System.Text.Json.JsonException
            or System.Security.Cryptography.CryptographicException => failure.Message,
        _ => null,
    };
}
