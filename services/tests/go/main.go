// Writes an item with the client that oapi-codegen generates, for ways_in/generated_clients.py.
//
// To update the pins, generate shop.go here as that file does, run `go get -u tool` and
// `go mod tidy`, and delete shop.go.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
)

func main() {
	url, action, item, fields := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	client, err := NewClientWithResponses(url, WithRequestEditorFn(authorize))
	check(err)
	if action == "create" {
		fmt.Println(create(client, item, fields))
	} else {
		fmt.Println(change(client, item, fields))
	}
}

func create(client *ClientWithResponses, item, fields string) int {
	ticket := NewItem{Item: item}
	fill(&ticket, fields)
	var body ItemCreation
	check(body.FromNewItem(ticket))
	response, err := client.CreateItemsWithResponse(context.Background(), nil, body)
	check(err)
	return response.StatusCode()
}

func change(client *ClientWithResponses, item, fields string) int {
	var body ItemChange
	fill(&body, fields)
	response, err := client.ChangeItemWithResponse(context.Background(), item, nil, body)
	check(err)
	return response.StatusCode()
}

// fill sets only the given fields of a generated struct, as a struct literal does.
func fill(body any, fields string) {
	decoder := json.NewDecoder(strings.NewReader(fields))
	decoder.DisallowUnknownFields()
	check(decoder.Decode(body))
}

func authorize(_ context.Context, request *http.Request) error {
	request.Header.Set("Authorization", "Bearer "+os.Getenv("TOKEN"))
	return nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
