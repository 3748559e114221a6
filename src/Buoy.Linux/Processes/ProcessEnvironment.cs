using System.Collections;

namespace Buoy.Linux.Processes;

/// <summary>The environment of this process, for its children.</summary>
public static class ProcessEnvironment
{
    /// <summary>Returns the variables as NAME=VALUE.</summary>
    /// <param name="except">The name of a variable to leave out.</param>
    public static List<string> Inherited(string? except = null) =>
    [
        .. from DictionaryEntry variable in Environment.GetEnvironmentVariables()
           where (string)variable.Key != except
           select $"{variable.Key}={variable.Value}",
    ];
}
