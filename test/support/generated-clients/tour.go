// Takes the steps that tour.ts describes, with the generated client.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"

	openapi "github.com/GIT_USER_ID/GIT_REPO_ID"
)

func main() {
	configuration := openapi.NewConfiguration()
	configuration.Servers = openapi.ServerConfigurations{{URL: os.Getenv("QUORATE_URL")}}
	configuration.HTTPClient = &http.Client{Transport: firstEvent{}}
	client := openapi.NewAPIClient(configuration)
	jobs := client.JobsAPI
	ctx := context.WithValue(context.Background(), openapi.ContextAccessToken, os.Getenv("QUORATE_TOKEN"))

	archive, err := os.Open(os.Args[1])
	check(err)
	tree := must(client.TreesAPI.UploadTree(ctx).Body(archive).Execute())
	group := must(client.GroupsAPI.CreateGroup(ctx).CreateGroupRequest(*openapi.NewCreateGroupRequest()).Execute())
	fmt.Println("project:", group.Project)

	_, before, err := jobs.ListJobs(ctx).Execute()
	check(err)
	spec := openapi.NewJobSpec([]string{"sh", "task.sh"})
	spec.SetInputs(openapi.JobSpecInputs{RootDigest: &tree.RootDigest})
	spec.SetGroup(group.Id)
	spec.SetLabels(map[string]string{"group": group.Id, "tool": "tour"})
	spec.SetResources(openapi.JobSpecResources{Memory: &openapi.Size{Int64: openapi.PtrInt64(134_217_729)}})
	spec.SetRetry(openapi.JobSpecRetry{RetryPolicy: &openapi.RetryPolicy{Max: openapi.PtrInt64(1)}})
	id := must(jobs.SubmitJob(ctx).JobSpec(*spec).Execute()).Id

	fmt.Print("log: ", must(jobs.ReadLogs(ctx, id).Follow("true").Execute()))
	events := client.EventsAPI.FollowEvents(ctx).Job(id).State([]string{"succeeded", "failed"})
	var event struct{ Job struct{ State string } }
	check(json.Unmarshal([]byte(must(events.After(before.Header.Get("Quorate-Index")).Execute())), &event))
	fmt.Println("event:", event.Job.State)

	job := must(jobs.WaitForJob(ctx, id).Execute())
	fmt.Printf("job: %s after %d attempts\n", job.State, len(job.Attempts))
	fmt.Println("memory:", *job.Spec.Resources.Memory.Int64)
	labels := []string{"group=" + group.Id, "tool=tour"}
	fmt.Println("listed:", len(must(jobs.ListJobs(ctx).Label(labels).Limit(5).Execute()).Items))
	output := must(jobs.ReadOutput(ctx, id, "folder/copy.txt").Execute())
	defer os.Remove(output.Name())
	content, err := io.ReadAll(output)
	check(err)
	fmt.Print("output: ", string(content))
}

// The client reads each response to its end, and a stream of events has none. So this transport reads such a stream
// itself, and passes on the data of the first event of a job.
type firstEvent struct{}

func (firstEvent) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil || !strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		return response, err
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if strings.Contains(lines.Text(), `"kind":"job"`) {
			response.Body = io.NopCloser(strings.NewReader(strings.TrimPrefix(lines.Text(), "data: ")))
			return response, nil
		}
	}
	return nil, io.ErrUnexpectedEOF
}

func must[Value any](value Value, _ *http.Response, err error) Value {
	check(err)
	return value
}

func check(err error) {
	if refusal, ok := err.(*openapi.GenericOpenAPIError); ok {
		log.Panicf("%v: %s", err, refusal.Body())
	} else if err != nil {
		log.Panic(err)
	}
}
